import assert from "node:assert/strict";
import { sometimes } from "@octopii/simulator";
import type { StoreWorkloadContext } from "@octopii/simulator/store";
import { isRejection, isStoreError } from "@octopii/store";
import type { Backend } from "../../src/module/backend.js";
import type { LeaseStatus, RequestOp } from "../../src/module/types.js";
import { type Change, Model, toChange, toDeletion, toRow } from "./model.js";

export const ttlMs = 2_000;
const keys = [..."abcdefgh"];

/** Sends random requests, and compares each response with the model. Use it for one run only. */
export class Workload {
  readonly model = new Model();
  /** The store's time at the last acknowledged grant or keep-alive of each lease. */
  readonly renewals = new Map<bigint, number>();
  /** The values of the requests that failed with a definite outcome. */
  readonly refused: string[] = [];

  /** Kept for the final check, because the simulator ignores the outcome of a slow operation. */
  mismatch: Error | undefined;

  async run(backend: Backend, context: StoreWorkloadContext): Promise<void> {
    await this.#send(backend, context).catch((error: unknown) => {
      if (error instanceof assert.AssertionError) this.mismatch ??= error;
      throw error;
    });
  }

  #send(backend: Backend, context: StoreWorkloadContext): Promise<unknown> {
    const { random } = context;
    const { revision } = this.model;
    const old = Math.max(1, revision - random.below(12));
    const lease = random.pick([...this.renewals.keys()].slice(-3).concat(1n));
    return random.pick<() => Promise<unknown>>([
      () => this.#write(backend, context, 0n),
      () => this.#write(backend, context, 0n),
      () => this.#write(backend, context, lease),
      () => this.#write(backend, context, lease),
      () => this.#read(backend, context, 0),
      () => this.#read(backend, context, old),
      () => this.#readEvents(backend, old),
      () => this.#holdLease(backend, context),
      () => this.#renew(backend.keepLeaseAlive(lease)),
      () => (random.chance(1, 3) ? backend.revokeLease(lease) : backend.compact(old)),
    ])();
  }

  async #holdLease(backend: Backend, context: StoreWorkloadContext): Promise<void> {
    const id = BigInt(context.number);
    await this.#renew(backend.grantLease(id, ttlMs / 1_000));
    // No other request overwrites these keys, so they stay until the lease ends.
    const success = ["x", "y"].map((name) => ({
      requestPut: { key: `${name}${id}`, value: `${id}/${name}`, lease: id },
    }));
    await backend.txn({ success });
    await context.sleep(context.random.below(ttlMs));
    await this.#renew(backend.keepLeaseAlive(id));
  }

  /** Sends a transaction whose branches each have two puts, a put, or a range deletion. */
  async #write(backend: Backend, { random, number }: StoreWorkloadContext, lease: bigint) {
    const { model } = this;
    const start = model.revision;
    const [key, rangeEnd] = [random.pick(keys), random.pick(keys)];
    const find = (at: number): number => model.range(at, key, `${key}\0`)[0]?.modRevision ?? 0;
    const modRevision = find(Math.max(1, start - random.below(4)));
    const compare = random.chance(1, 2)
      ? [{ key, target: "MOD", result: "EQUAL", modRevision } as const]
      : [];
    const createBranch = (name: string): RequestOp[] =>
      random.chance(1, 5)
        ? [{ requestDeleteRange: { key, rangeEnd } }]
        : [...new Set([key, random.pick(keys)])].map((key) => ({
            requestPut: { key, value: `${number}/${name}/${key}`, lease },
          }));
    const [success, failure] = [createBranch("success"), createBranch("failure")];
    const response = await backend.txn({ compare, success, failure }).catch((error: unknown) => {
      if (isRejection(error) || (isStoreError(error) && error.outcome === "failed"))
        for (const { requestPut } of [...success, ...failure])
          if (requestPut) this.refused.push(requestPut.value as string);
      throw error;
    });
    const { revision, succeeded, responses } = response;
    const before = responses[0]?.responseDeleteRange?.deleted === 0 ? revision : revision - 1;
    assert(before >= start, `A write followed revision ${before}, but ${start} was committed`);
    assert.equal(succeeded, compare.length === 0 || find(before) === modRevision);
    const changes = (succeeded ? success : failure).flatMap(({ requestPut }): Change[] =>
      requestPut
        ? [[requestPut.key as string, requestPut.value as string, lease]]
        : model.range(before, key, rangeEnd).map(toDeletion),
    );
    assert.deepEqual(model.listChanges(before + 1, revision), changes);
    sometimes(succeeded ? "etcd: write" : "etcd: failed comparison");
  }

  /** @param revision - 0 for the current one. */
  async #read(backend: Backend, { random }: StoreWorkloadContext, revision: number) {
    const { model } = this;
    const { revision: start, compactRevision } = model;
    const [key, countOnly] = [random.pick(keys.slice(0, 4)), random.chance(1, 4)];
    try {
      for await (const { kvs, end } of backend.range({ key, rangeEnd: "~", revision, countOnly })) {
        assert(end && end.revision >= start, `A read missed the committed revision ${start}`);
        assert(revision === 0 || revision >= compactRevision, "A compacted revision was read");
        const rows = model.range(revision || end.revision, key);
        assert.deepEqual([kvs.map(toRow), end.count], [countOnly ? [] : rows, rows.length]);
        if (revision > 0 && revision < end.revision) sometimes("etcd: old range");
      }
    } catch (error) {
      if (!isRejection(error)) throw error;
      assert(error.code === "COMPACTED" && revision < model.compactRevision, error.message);
      sometimes("etcd: compacted range");
    }
  }

  async #readEvents(backend: Backend, from: number): Promise<void> {
    const { events, revision, compactRevision } = await backend.readEvents({
      from: { revision: from, index: 0 },
    });
    const changes = from < compactRevision ? [] : this.model.listChanges(from, revision);
    assert.deepEqual(events.map(toChange), changes);
    if (changes.length > 0) sometimes("etcd: events");
  }

  async #renew(response: Promise<LeaseStatus>): Promise<void> {
    const { id, ttl, now } = (await response) as LeaseStatus & { now: number };
    if (ttl === 0) return;
    if (this.renewals.has(id)) sometimes("etcd: keep-alive");
    this.renewals.set(id, Math.max(now, this.renewals.get(id) ?? 0));
  }
}
