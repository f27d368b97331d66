import { setTimeout as sleep } from "node:timers/promises";
import {
  type Coordinator,
  createCoordinator,
  type KeyValue,
  type KeyValueEntry,
} from "../../packages/extensions/coordination/src/index.js";
import { connect } from "../../packages/extensions/store/src/index.js";
import type {
  RegisterInput,
  RegisterOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/register.js";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.js";
import { type Application, messages } from "./application.js";
import { ApplicationChecker } from "./application-checker.js";
import type { ChaosCluster } from "./cluster.js";
import { describeError, type Recorder } from "./history.js";
import { LockChecker } from "./lock-checker.js";
import { RegisterChecker } from "./register-checker.js";
import { WatchChecker } from "./watch-checker.js";

const prefix = "register/";
/** All clients call at the start of each period, so that calls overlap despite the low rate. */
const periodMs = 200;
const timeoutMs = 3_000;
const lockTtlMs = 2_000;
/**
 * The index of the last client, which keeps the default timeout and TTL. The short ones above let a
 * brief fault end a call or a lock. But if every node has turns of 500 ms, a write takes 2.5 to
 * 5 s, so progress is guaranteed only with the defaults.
 */
const patientClient = 6;

/**
 * The clients. Each uses a register, a lock and a watch. One is pinned to each node, so that
 * isolated and recovering nodes keep receiving calls. Two more fail over between all nodes.
 */
export class Workload {
  readonly counts = { read: 0, write: 0, cas: 0, fail: 0, info: 0 };
  readonly locks: LockChecker;
  readonly watches: WatchChecker;
  readonly application: ApplicationChecker;
  readonly #recorder: Recorder;
  readonly #random: SeededRandom;
  readonly #consistency: "stale" | "linearizable";
  readonly #stores;
  readonly #clients: readonly Coordinator[];
  readonly #calling = new AbortController();
  readonly #watching = new AbortController();
  #callers: Promise<unknown> | undefined;
  #watchers: Promise<unknown> | undefined;
  #register: RegisterChecker;
  #keys = 0;
  #values = 0;
  #lastValue = "";

  constructor(
    { nodes, certificates }: ChaosCluster,
    recorder: Recorder,
    random: SeededRandom,
    hasStaleReads: boolean,
  ) {
    const all = nodes.map(({ address }) => address);
    this.#stores = [...all.map((address) => [address]), all, all].map((addresses, client) =>
      connect<Application>({
        addresses,
        certificates,
        version: "any",
        ...(client !== patientClient && { requestTimeoutMs: timeoutMs }),
      }),
    );
    this.#clients = this.#stores.map((store) => createCoordinator(store));
    this.#recorder = recorder;
    this.#random = random;
    this.#consistency = hasStaleReads ? "stale" : "linearizable";
    this.#register = new RegisterChecker(`${prefix}0`, recorder);
    this.application = new ApplicationChecker(recorder);
    this.locks = new LockChecker(recorder);
    this.watches = new WatchChecker(this.#clients.length, recorder);
  }

  start(): void {
    this.#watchers = Promise.all([
      ...this.#clients.map(({ kv }, id) => this.#watch(id, kv)),
      this.#follow(),
    ]);
    this.#callers = Promise.all([
      ...this.#clients.flatMap((client, id) => [this.#call(id, client.kv), this.#lock(id, client)]),
      this.#checkApplication(),
    ]);
  }

  /** Returns a function that names a kind of client without progress since now, or returns null. */
  trackProgress(): () => string | null {
    const before = { ...this.counts, grants: this.locks.grants, revision: this.watches.revision };
    const second = Date.now() / 1_000;
    const findMissing = this.application.trackProgress();
    return () => {
      if (this.counts.write === before.write) return "no write succeeded";
      if (this.counts.read === before.read) return "no read succeeded";
      if (this.locks.grants === before.grants) return "no lock was granted";
      if (this.application.lastRun < second) return "the cron job is behind";
      if (this.watches.deliveredRevision > before.revision) return findMissing();
      return `a watcher is stuck at revision ${this.watches.deliveredRevision}`;
    };
  }

  /** Stops the register and lock calls, and checks the last register. */
  async stopCalls(): Promise<void> {
    this.#calling.abort();
    await this.#callers;
    this.#register.check();
  }

  /** After {@link stopCalls}, names a missing job or message, or returns null. */
  async findMissing(): Promise<string | null> {
    const { queries } = this.#random.pick(this.#stores);
    this.application.checkCommitted(await queries.committed(undefined, { timeoutMs: 60_000 }));
    return this.application.trackProgress(0)();
  }

  /** Reads all registers through each client. */
  readAll(): Promise<KeyValueEntry[][]> {
    return Promise.all(
      this.#clients.map(async ({ kv }) => {
        const entries: KeyValueEntry[] = [];
        let cursor: string | undefined;
        do {
          const page = await kv.page({ prefix, cursor }, { timeoutMs: 60_000 });
          entries.push(...page.entries);
          cursor = page.cursor;
        } while (cursor !== undefined);
        return entries;
      }),
    );
  }

  async close(): Promise<void> {
    this.#calling.abort();
    this.#watching.abort();
    await Promise.all([this.#callers, this.#watchers]);
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#stores.map((store) => store.close()));
  }

  async #call(client: number, kv: KeyValue): Promise<void> {
    while (!this.#calling.signal.aborted) {
      if (this.#register.isFull)
        this.#register = new RegisterChecker(`${prefix}${++this.#keys}`, this.#recorder);
      const { key } = this.#register;
      const value = `v${this.#values++}`;
      const input = this.#random.pick<RegisterInput>([
        { kind: "read" },
        { kind: "read" },
        { kind: "write", value },
        { kind: "cas", expected: this.#lastValue, value },
      ]);
      const complete = this.#register.invoke(client, input);
      try {
        complete({ type: "ok", output: await this.#perform(kv, key, input) });
        this.counts[input.kind]++;
      } catch (error) {
        const type = input.kind === "read" || hasFailed(error) ? "fail" : "info";
        complete({ type, error: describeError(error) });
        this.counts[type]++;
      }
      await sleep(periodMs - (performance.now() % periodMs) + this.#random.below(20));
    }
  }

  async #perform(kv: KeyValue, key: string, input: RegisterInput): Promise<RegisterOutput> {
    if (input.kind === "read") {
      const entry = await kv.get(key, { consistency: this.#consistency });
      return { kind: "read", value: entry === undefined ? null : String(entry.value) };
    }
    const value = String(input.value);
    this.watches.sent(key, value);
    try {
      const { succeeded, revision } =
        input.kind === "write"
          ? { succeeded: true, revision: await kv.put(key, value) }
          : await kv.transaction({
              compare: [{ key, value: String(input.expected) }],
              success: [{ put: key, value }],
            });
      this.watches.settled(value, succeeded ? revision : "not written");
      if (succeeded) this.#lastValue = value;
      return input.kind === "write" ? { kind: "write" } : { kind: "cas", swapped: succeeded };
    } catch (error) {
      this.watches.settled(value, hasFailed(error) ? "not written" : "unknown");
      throw error;
    }
  }

  async #checkApplication(): Promise<void> {
    const { application } = this;
    while (!this.#calling.signal.aborted) {
      const store = this.#random.pick(this.#stores);
      const { commands, queries } = store;
      try {
        const calledAt = Date.now();
        application.checkTime(await commands.now(), calledAt, Date.now());
        application.checkRuns(await queries.runs(application.lastRun));
        application.checkMigrated(await queries.migrated());
        application.checkEnqueued(await commands.submit(this.#random.below(3)));
        application.checkCommitted(await queries.committed());
        const value = this.#values++;
        application.checkMessage(await messages.append(store, value), value);
      } catch (error) {
        this.#recorder.record({ kind: "application", error: describeError(error) });
      }
      await sleep(periodMs);
    }
  }

  /** `follow` throws without a quorum, and then resumes through any client. */
  async #follow(): Promise<void> {
    const { signal } = this.#watching;
    while (!signal.aborted) {
      const options = { from: this.application.read.size, signal };
      try {
        for await (const message of messages.follow(this.#random.pick(this.#stores), options))
          this.application.checkRead(message.offset, message.value);
      } catch (error) {
        this.#recorder.record({ kind: "topic", error: describeError(error) });
      }
      await sleep(periodMs);
    }
  }

  async #lock(client: number, coordinator: Coordinator): Promise<void> {
    const { signal } = this.#calling;
    const ttlMs = client === patientClient ? undefined : lockTtlMs;
    while (!signal.aborted) {
      try {
        const lock = await coordinator.lock("lock", { ttlMs, signal });
        this.locks.acquired(client, lock);
        // Some holders outlast the TTL, so that a fault can expire a lock that is in use.
        await sleep(this.#random.chance(1, 20) ? 1.5 * lockTtlMs : 100);
        const type = lock.signal.aborted ? "lost" : "released";
        this.#recorder.record({ kind: "lock", type, client, token: lock.token });
        await lock.release();
      } catch (error) {
        this.#recorder.record({ kind: "lock", client, error: describeError(error) });
      }
      await sleep(this.#random.below(2_000));
    }
  }

  async #watch(client: number, kv: KeyValue): Promise<void> {
    const { signal } = this.#watching;
    let afterRevision = 0;
    while (!signal.aborted) {
      try {
        for await (const { key, revision, entry } of kv.watch({ prefix, afterRevision, signal })) {
          if (entry === undefined) this.#recorder.fail(`watch completeness: ${key} was deleted`);
          else this.watches.delivered(client, entry);
          afterRevision = revision;
        }
      } catch (error) {
        this.#recorder.record({ kind: "watch", client, error: describeError(error) });
      }
      await sleep(periodMs);
    }
  }
}

const hasFailed = (error: unknown): boolean => (error as { outcome?: string }).outcome === "failed";
