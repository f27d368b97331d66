/**
 * A translation of the log fuzzer `simulation` in Octopii, with its operation mix, counts and error
 * rates. Each seed is one history with disk errors and power failures, checked against a model
 * after every read and restart.
 */
import { beforeAll, expect, test } from "vitest";
import {
  type Cursor,
  isWalrusError,
  openWalrus,
  prepareWalrus,
  type Walrus,
  type WalrusEntry,
} from "../src/index.ts";
import type { BatchOperation } from "../src/types.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import { joinParts, payload } from "./support/model.ts";

beforeAll(prepareWalrus);

const isLong = process.env.OCTOPII_TEST_LONG === "1";
const options = {
  directory: "/log",
  segmentBytes: 16 * 1024,
  maxRecordBytes: 16 * 1024,
  maxQueuedBytes: 256 * 1024,
  preallocateBytes: 4_096,
};
const topics = ["log", "votes", "peers", "state"];
/**
 * After this many failed opens, faults are suspended for one. At a 30% error rate an open would
 * otherwise take thousands of attempts.
 */
const maxFailedStarts = 3;

interface Topic {
  first: number;
  readonly entries: string[];
  /** The consumer's position. */
  position: number;
}

interface Counts {
  crashes: number;
  errors: number;
  unknownOutcomes: number;
  consumed: number;
}

const same = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** One log with its disk and model. */
class History {
  readonly counts: Counts = { crashes: 0, errors: 0, unknownOutcomes: 0, consumed: 0 };
  readonly #random: () => number;
  readonly #errorRate: number;
  #disk = new CrashDisk();
  #log: Walrus | null = null;
  readonly #model = new Map<string, Topic>(
    topics.map((name) => [name, { first: 1, entries: [], position: 1 }]),
  );
  /** Applies the call with an unknown outcome to the model. */
  #pendingEffect: (() => void) | null = null;

  constructor(seed: number, errorRate: number) {
    this.#random = seededRandom(seed);
    this.#errorRate = errorRate;
  }

  async run(operations: number): Promise<void> {
    await this.#open();
    for (let number = 0; number < operations; number++) {
      await this.#step(number).catch(async (error: unknown) => {
        if (
          !isWalrusError(error, "OCTOPII_WALRUS_IO_FAILED") &&
          !isWalrusError(error, "OCTOPII_WALRUS_POISONED")
        )
          throw error;
        if (this.#opened.status().state === "poisoned") await this.#restart(this.#below(2) === 0);
      });
    }
    await this.#restart(true);
    await this.#compare();
  }

  get #opened(): Walrus {
    if (this.#log === null) throw new Error("The log is not open.");
    return this.#log;
  }

  #topic(name: string): Topic {
    const topic = this.#model.get(name);
    if (topic === undefined) throw new Error(`There is no topic ${name}.`);
    return topic;
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  /**
   * Octopii's mixture, in percent: append 41, batch 10, two topics at once 5, read 25, batch read
   * 7, housekeeping 6, crash 6.
   */
  async #step(number: number): Promise<void> {
    const dice = this.#below(100);
    const topic = topics[this.#below(topics.length)] as string;
    const entry = (at: number): Uint8Array => payload(`${number}.${at}`, this.#below(400));
    if (dice < 41) return this.#write([{ topic, append: [entry(0)] }]);
    if (dice < 51)
      return this.#write([
        { topic, append: Array.from({ length: 1 + this.#below(19) }, (_, at) => entry(at)) },
      ]);
    if (dice < 56)
      return this.#write(
        ["log", "votes"].map((name, at) => ({ topic: name, append: [entry(at)] })),
      );
    if (dice < 81) return this.#consume(topic, 1);
    if (dice < 88) return this.#consume(topic, 1 + this.#below(200));
    if (dice < 94) return this.#tidy(topic);
    return this.#restart(true);
  }

  async #write(operations: readonly BatchOperation[]): Promise<void> {
    await this.#change(this.#opened.appendBatch(operations), () => {
      for (const operation of operations) {
        const topic = this.#topic(operation.topic);
        if ("append" in operation) topic.entries.push(...operation.append.map(joinParts).map(same));
        else if ("truncateFront" in operation) {
          topic.entries.splice(0, operation.truncateFront - topic.first);
          topic.first = operation.truncateFront;
        }
      }
    });
  }

  /** The outcome of a call is unknown until it resolves. */
  async #change(call: Promise<unknown>, effect: () => void): Promise<void> {
    this.#pendingEffect = effect;
    await call;
    this.#pendingEffect = null;
    effect();
  }

  /** Half of the reads consume and half peek. */
  async #consume(name: string, count: number): Promise<void> {
    const topic = this.#topic(name);
    const due = topic.entries.slice(
      topic.position - topic.first,
      topic.position - topic.first + count,
    );
    const cursor: Cursor = this.#opened.cursor(name, "reader", { mode: "at-most-once" });
    const check = (found: readonly WalrusEntry[]): void => {
      const isRight =
        found.length === due.length && found.every((entry, at) => same(entry.payload) === due[at]);
      if (!isRight)
        expect.fail(
          `${name} returned ${found.length} entries from ${topic.position}, which differ from the ${due.length} expected`,
        );
    };
    if (this.#below(2) === 0) return check(await cursor.peek({ maxEntries: count }));
    let found: readonly WalrusEntry[] = [];
    const consumed = cursor.consume({ maxEntries: count }).then((entries) => {
      found = entries;
    });
    await this.#change(consumed, () => {
      topic.position += due.length;
    });
    check(found);
    this.counts.consumed += found.length;
  }

  /** Truncates the consumed entries. */
  async #tidy(name: string): Promise<void> {
    await this.#opened.sync();
    const { first, position } = this.#topic(name);
    if (position > first) await this.#write([{ topic: name, truncateFront: position }]);
  }

  /** Restarts after a power failure or a kill. */
  async #restart(isPowerCut: boolean): Promise<void> {
    this.counts.errors += this.#errors;
    this.#errors = 0;
    const old = this.#disk;
    this.#disk = isPowerCut
      ? (old.crashes(this.#random, 0, 1).at(-1) as CrashDisk)
      : old.afterKill();
    this.counts.crashes++;
    await this.#open();
    this.#settle();
  }

  #errors = 0;

  async #open(): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      let isSpared = attempt >= maxFailedStarts;
      this.#disk.fault = () => {
        if (isSpared || this.#random() >= this.#errorRate) return null;
        this.#errors++;
        return Object.assign(new Error("EIO: made to fail"), { code: "EIO" });
      };
      try {
        this.#log = await openWalrus(options, { fileSystem: this.#disk });
        isSpared = false;
        return;
      } catch (error) {
        if (!isWalrusError(error, "OCTOPII_WALRUS_IO_FAILED")) throw error;
      }
    }
  }

  /**
   * Checks that acknowledged calls are present, and that a call with an unknown outcome is all or
   * nothing.
   */
  #settle(): void {
    const log = this.#opened;
    const found = topics.map((name) => {
      const { first, next } = log.bounds(name);
      return describe(name, first, next, log.cursors(name).get("reader") ?? first);
    });
    const expected = (): string => topics.map((name) => this.#describe(name)).join(", ");
    const certain = expected();
    if (this.#pendingEffect !== null) this.counts.unknownOutcomes++;
    if (certain !== found.join(", ")) this.#pendingEffect?.();
    this.#pendingEffect = null;
    if (expected() !== found.join(", "))
      expect.fail(`after a restart: ${found.join(", ")}\nexpected: ${certain}\nor: ${expected()}`);
  }

  #describe(name: string): string {
    const { first, entries, position } = this.#topic(name);
    return describe(name, first, first + entries.length, position);
  }

  /** Compares all remaining payloads with the model. */
  async #compare(): Promise<void> {
    this.#disk.fault = null;
    for (const name of topics) {
      const { first, entries } = this.#topic(name);
      const found: string[] = [];
      for await (const entry of this.#opened.entries(name, first)) found.push(same(entry.payload));
      expect(found).toEqual(entries);
    }
  }
}

const describe = (name: string, first: number, next: number, position: number): string =>
  `${name} ${first}..${next} @${position}`;

/** Runs one history per seed. */
async function run(seeds: number, operations: number, errorRate: number): Promise<Counts> {
  const total: Counts = { crashes: 0, errors: 0, unknownOutcomes: 0, consumed: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    const history = new History(seed * 1_000 + operations, errorRate);
    await history.run(operations).catch((error: unknown) => {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, {
        cause: error,
      });
    });
    for (const name of Object.keys(total) as (keyof Counts)[]) total[name] += history.counts[name];
  }
  return total;
}

/** Seeds, operations per seed, and the fraction of disk operations that fail. */
type Row = readonly [seeds: number, operations: number, errorRate: number];

/** `pnpm test:long` runs these in full. Otherwise they run one seed of each. */
const short: readonly Row[] = [
  [4, 5_000, 0],
  [8, 1_000, 0],
  [4, 2_000, 0.1],
  [8, 1_200, 0.1],
];
/**
 * `pnpm test:long` runs these in full. Otherwise they run one seed of each, with a tenth of the
 * operations.
 */
const long: readonly Row[] = [
  [3, 20_000, 0],
  [3, 15_000, 0.07],
  [3, 10_000, 0.1],
  [1, 9_000, 0.15],
  [1, 9_000, 0.2],
  [1, 9_000, 0.25],
  [1, 9_000, 0.3],
  [20, 4_000, 0.15],
  [20, 8_000, 0.2],
];
const rows = isLong
  ? [...short, ...long]
  : [
      ...short.map(([, operations, rate]): Row => [1, operations, rate]),
      ...long.map(([, operations, rate]): Row => [1, operations / 10, rate]),
    ];

test.each(rows)(
  "loses nothing in %i runs of %i operations with a disk error rate of %f",
  { timeout: 1_800_000 },
  async (...row) => {
    const [seeds, operations, errorRate] = row;
    const { crashes, errors, unknownOutcomes, consumed } = await run(...row);
    expect(crashes).toBeGreaterThan((seeds * operations) / 25);
    expect(consumed).toBeGreaterThan((seeds * operations) / 30);
    expect(errors > 0).toBe(errorRate > 0);
    expect(unknownOutcomes > 0).toBe(errorRate > 0);
  },
);
