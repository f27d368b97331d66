import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { expect } from "vitest";
import type { ReleaseProcess } from "./release-process.ts";

interface Row {
  readonly id: number;
  readonly at: Date;
  readonly text: string;
}

const keyedId = -1;
const writersPerClient = 4;
const minCallsPerPhase = 40;
/** Longer than the deadline of a call, whose error says more than a timeout here. */
const maxWaitMs = 90_000;

/** A few texts are long, because a typed state stores and hashes those differently. */
const createRow = (id: number): Row => ({
  id,
  at: new Date(Date.UTC(2030, 0) + id),
  text: `row ${id} 🐙 `.repeat(id % 500 === 0 ? 500 : 8),
});

/** Appends unique rows to a ledger, and checks replicas against the acknowledgments. */
export class LedgerLoad {
  /** Each row's ID, and the position that its command returned, in the order of the responses. */
  readonly #acknowledged: { id: number; position: number }[] = [];
  readonly #calls = new Map<ReleaseProcess, number>();
  readonly #writers: Promise<unknown>[] = [];
  readonly #errors: unknown[] = [];
  #nextId = 0;
  #isStopped = false;

  get acknowledgedRows(): number {
    return this.#acknowledged.length;
  }

  get hasKey(): boolean {
    return this.#acknowledged.some(({ id }) => id === keyedId);
  }

  async append(caller: ReleaseProcess, length = 1): Promise<number> {
    const rows = Array.from({ length }, (_, at) => createRow(this.#nextId + at));
    this.#nextId += length;
    const first = await caller.call<number>("append", rows);
    for (const [at, { id }] of rows.entries())
      this.#acknowledged.push({ id, position: first + at });
    return first;
  }

  /** Sends the same row with the same idempotency key each time, and expects the same position. */
  async appendWithKey(caller: ReleaseProcess, timeoutMs = 60_000): Promise<void> {
    const options = { idempotencyKey: "upgrade", timeoutMs };
    const position = await caller.call<number>("append", [createRow(keyedId)], options);
    const first = this.#acknowledged.find(({ id }) => id === keyedId);
    if (first === undefined) this.#acknowledged.push({ id: keyedId, position });
    else expect(position).toBe(first.position);
  }

  /**
   * Starts one command for each of `count` rows without awaiting any, and returns their positions.
   */
  appendEach(caller: ReleaseProcess, count: number): Promise<number[]> {
    return Promise.all(Array.from({ length: count }, () => this.append(caller)));
  }

  /** Starts a client's writers and its live query. */
  addClient(client: ReleaseProcess): void {
    const record = (error: unknown) => this.#errors.push(error);
    this.#calls.set(client, 0);
    client.call("followCount").catch(record);
    for (let writer = 0; writer < writersPerClient; writer++)
      this.#writers.push(this.#write(client, writer).catch(record));
  }

  /** Waits until each client has made more calls, and its queries have seen the rows until then. */
  async expectProgress(): Promise<void> {
    for (const [client, before] of new Map(this.#calls)) {
      const hasWritten = () => (this.#calls.get(client) ?? 0) >= before + minCallsPerPhase;
      await this.waitFor(`the commands of the ${client.name}`, hasWritten);
      const rows = this.acknowledgedRows;
      expect(await client.call("count")).toBeGreaterThanOrEqual(rows);
      const hasFollowed = async () => (await client.call<number>("getLiveCount")) >= rows;
      await this.waitFor(`the live query of the ${client.name}`, hasFollowed);
    }
  }

  /**
   * Checks that a replica has no row twice, and each acknowledged row at its position.
   * @param count - How many rows had been acknowledged when the replica's backup was taken.
   */
  async expectRows(node: ReleaseProcess, count = this.acknowledgedRows): Promise<void> {
    const rows = await node.call<(Row | undefined)[]>("readReplica");
    const expected = this.#acknowledged.slice(0, count);
    const problems = {
      lost: expected.filter(({ id, position }) => rows[position]?.id !== id).length,
      repeated: rows.length - new Set(rows.map((row) => row?.id)).size,
      changed: rows.filter((row) => !row || !isDeepStrictEqual(row, createRow(row.id))).length,
    };
    expect(problems, `the rows of the ${node.name}`).toEqual({ lost: 0, repeated: 0, changed: 0 });
  }

  /** Polls a condition. Throws as soon as a client's call has failed. */
  async waitFor(subject: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = performance.now() + maxWaitMs;
    while (this.#errors.length === 0) {
      if (await isDone()) return;
      if (performance.now() > deadline) throw new Error(`Timed out waiting for ${subject}.`);
      await sleep(100);
    }
    throw this.#errors[0];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
    expect(this.#errors).toEqual([]);
  }

  async #write(client: ReleaseProcess, writer: number): Promise<void> {
    while (!this.#isStopped) {
      await this.append(client);
      this.#calls.set(client, (this.#calls.get(client) ?? 0) + 1);
      // Different pauses keep the calls at different stages, so a crash interrupts each stage.
      await sleep(writer * 20);
    }
  }
}
