import { setTimeout as sleep } from "node:timers/promises";
import {
  type Coordinator,
  createCoordinator,
  type KeyValue,
  type KeyValueEntry,
} from "../../packages/extensions/coordination/src/index.ts";
import { connect } from "../../packages/extensions/store/src/index.ts";
import type {
  RegisterInput,
  RegisterOutput,
} from "../../packages/testkit/simulator/src/linearizability/models/register.ts";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { type Application, messages } from "./application.ts";
import { ApplicationChecker } from "./application-checker.ts";
import type { ChaosCluster } from "./cluster.ts";
import { describeError, type History } from "./history.ts";
import { LockChecker } from "./lock-checker.ts";
import { waitFor } from "./nemesis.ts";
import { prefix, Registers } from "./registers.ts";
import { WatchChecker } from "./watch-checker.ts";
import {
  hasFailed,
  listClientOptions,
  patientClient,
  periodMs,
  type Workload,
} from "./workload.ts";

const lockTtlMs = 2_000;

/** The clients of the store. Each uses a register, a lock and a watch. */
export class StoreWorkload implements Workload {
  readonly properties = "linearizable, locks exclusive, watches complete";
  readonly locks: LockChecker;
  readonly watches: WatchChecker;
  readonly application: ApplicationChecker;
  readonly #history: History;
  readonly #random: SeededRandom;
  readonly #consistency: "stale" | "linearizable";
  readonly #registers: Registers;
  readonly #stores;
  readonly #clients: readonly Coordinator[];
  readonly #calling = new AbortController();
  readonly #watching = new AbortController();
  #callers: Promise<unknown> | undefined;
  #watchers: Promise<unknown> | undefined;
  #values = 0;

  constructor(
    cluster: ChaosCluster,
    history: History,
    random: SeededRandom,
    hasStaleReads: boolean,
  ) {
    this.#stores = listClientOptions(cluster).map((options) =>
      connect<Application>({ ...options, version: "any" }),
    );
    this.#clients = this.#stores.map((store) => createCoordinator(store));
    this.#history = history;
    this.#random = random;
    this.#consistency = hasStaleReads ? "stale" : "linearizable";
    this.#registers = new Registers(history, random);
    this.application = new ApplicationChecker(history);
    this.locks = new LockChecker(history);
    this.watches = new WatchChecker(this.#clients.length, history);
  }

  start(): void {
    this.#watchers = Promise.all([
      ...this.#clients.map(({ kv }, id) => this.#watch(id, kv)),
      this.#follow(),
    ]);
    this.#callers = Promise.all([
      ...this.#clients.flatMap((client, id) => [
        this.#registers.call(id, this.#calling.signal, (key, input) =>
          this.#perform(client.kv, key, input),
        ),
        this.#lock(id, client),
      ]),
      this.#checkApplication(),
    ]);
  }

  trackProgress(): () => string | null {
    const findStall = this.#registers.trackProgress();
    const before = { grants: this.locks.grants, revision: this.watches.revision };
    const second = Date.now() / 1_000;
    const findMissing = this.application.trackProgress();
    return () => {
      const stall = findStall();
      if (stall !== null) return stall;
      if (this.locks.grants === before.grants) return "no lock was granted";
      if (this.application.lastRun < second) return "the cron job is behind";
      if (this.watches.deliveredRevision > before.revision) return findMissing();
      return `a watcher is stuck at revision ${this.watches.deliveredRevision}`;
    };
  }

  async finish(): Promise<void> {
    const { watches } = this;
    this.#calling.abort();
    await this.#callers;
    this.#registers.finish();
    await waitFor(this.#history, () => this.#findMissing());
    const stored = await waitFor(this.#history, async () => {
      const { revision } = watches;
      const entries = await this.#readAll();
      const last = entries
        .flat()
        .reduce((max, entry) => Math.max(max, entry.modRevision), revision);
      // A write with an unknown outcome can still commit during the read.
      const isQuiet = watches.deliveredRevision === last && last === revision;
      return isQuiet ? entries : `a watcher has not reached revision ${last}`;
    });
    watches.finish(stored);
  }

  describeCounts(): string {
    const { locks, watches, application } = this;
    return `${this.#registers.describeCounts()}
Locks: ${locks.grants} grants
Watches: ${watches.deliveries} changes delivered
Jobs: ${[...application.committed.values()].reduce((sum, count) => sum + count, 0)} committed
Topic: ${application.read.size} messages read
Cron: ${application.runs} runs`;
  }

  /** After the calls have stopped, names a missing job or message, or returns null. */
  async #findMissing(): Promise<string | null> {
    const { queries } = this.#random.pick(this.#stores);
    this.application.checkCommitted(await queries.committed(undefined, { timeoutMs: 60_000 }));
    return this.application.trackProgress(0)();
  }

  /** Reads all registers through each client. */
  #readAll(): Promise<KeyValueEntry[][]> {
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
        this.#history.record({ kind: "application", error: describeError(error) });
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
        this.#history.record({ kind: "topic", error: describeError(error) });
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
        this.#history.record({ kind: "lock", type, client, token: lock.token });
        await lock.release();
      } catch (error) {
        this.#history.record({ kind: "lock", client, error: describeError(error) });
      }
      await sleep(this.#random.below(2_000));
    }
  }

  async #watch(client: number, kv: KeyValue): Promise<void> {
    const { signal } = this.#watching;
    let after = "0";
    while (!signal.aborted) {
      try {
        for await (const { key, position, entry } of kv.watch({ prefix, after, signal })) {
          if (entry === undefined) this.#history.fail(`watch completeness: ${key} was deleted`);
          else this.watches.delivered(client, entry);
          after = position;
        }
      } catch (error) {
        this.#history.record({ kind: "watch", client, error: describeError(error) });
      }
      await sleep(periodMs);
    }
  }
}
