/**
 * What Octopii's fuzzer does to its log, at its counts and rates: `simulation`, in its mixture of operations. Each seed is one history of a
 * log whose disk fails and whose machine loses power, held against a model after every read and every restart.
 */
import { beforeAll, expect, test } from "vitest";
import {
  type BatchOperation,
  type Cursor,
  type Entry,
  isWalrusError,
  openWalrus,
  prepareWalrus,
  type Walrus,
} from "../src/index.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import { payload } from "./support/model.js";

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
/** A start that fails so often finds a disk that works, while it lasts: with 30 % of all operations failing it would take thousands. */
const maxFailedStarts = 3;

interface Topic {
  first: number;
  readonly entries: string[];
  /** Where its consumer is. */
  position: number;
}

interface Counts {
  crashes: number;
  errors: number;
  doubts: number;
  consumed: number;
}

const same = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** One log, its disk, and what it must hold. */
class History {
  readonly counts: Counts = { crashes: 0, errors: 0, doubts: 0, consumed: 0 };
  readonly #random: () => number;
  readonly #errorRate: number;
  #disk = new CrashDisk();
  #log: Walrus | null = null;
  readonly #model = new Map<string, Topic>(
    topics.map((name) => [name, { first: 1, entries: [], position: 1 }]),
  );
  /** What the call that nobody answered does to the model, if it has happened. */
  #doubt: (() => void) | null = null;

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

  /** Octopii's mixture, in percent: append 41, batch 10, two topics at once 5, read 25, batch read 7, housekeeping 6, crash 6. */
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
        if ("append" in operation) topic.entries.push(...operation.append.map(same));
        else if ("truncateFront" in operation) {
          topic.entries.splice(0, operation.truncateFront - topic.first);
          topic.first = operation.truncateFront;
        }
      }
    });
  }

  /** Until it is answered nobody knows whether a call has had its effect. */
  async #change(call: Promise<unknown>, effect: () => void): Promise<void> {
    this.#doubt = effect;
    await call;
    this.#doubt = null;
    effect();
  }

  /** Half of all reads move the consumer's place, and half only look. */
  async #consume(name: string, count: number): Promise<void> {
    const topic = this.#topic(name);
    const due = topic.entries.slice(
      topic.position - topic.first,
      topic.position - topic.first + count,
    );
    const cursor: Cursor = this.#opened.cursor(name, "reader");
    const check = (found: readonly Entry[]): void => {
      const isRight =
        found.length === due.length && found.every((entry, at) => same(entry.payload) === due[at]);
      if (!isRight)
        expect.fail(
          `${name} gives ${found.length} entries from ${topic.position} on where ${due.length} others are due`,
        );
    };
    if (this.#below(2) === 0) return check(await cursor.peek({ maxEntries: count }));
    let found: readonly Entry[] = [];
    const consumed = cursor.consume({ maxEntries: count }).then((entries) => {
      found = entries;
    });
    await this.#change(consumed, () => {
      topic.position += due.length;
    });
    check(found);
    this.counts.consumed += found.length;
  }

  /** Gives back the room of what was consumed. */
  async #tidy(name: string): Promise<void> {
    await this.#opened.sync();
    const { first, position } = this.#topic(name);
    if (position > first) await this.#write([{ topic: name, truncateFront: position }]);
  }

  /** Ends this life, by a power cut or by a kill, and begins the next one. */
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

  /** What was acknowledged is there; what was in doubt is there whole, or not at all. */
  #settle(): void {
    const log = this.#opened;
    const found = topics.map((name) => {
      const { first, next } = log.bounds(name);
      return describe(name, first, next, log.cursors(name).get("reader") ?? first);
    });
    const expected = (): string => topics.map((name) => this.#describe(name)).join(", ");
    const certain = expected();
    if (this.#doubt !== null) this.counts.doubts++;
    if (certain !== found.join(", ")) this.#doubt?.();
    this.#doubt = null;
    if (expected() !== found.join(", "))
      expect.fail(`after a restart: ${found.join(", ")}\nexpected: ${certain}\nor: ${expected()}`);
  }

  #describe(name: string): string {
    const { first, entries, position } = this.#topic(name);
    return describe(name, first, first + entries.length, position);
  }

  /** Every byte of what is left. */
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

/** Several histories after each other. */
async function run(seeds: number, operations: number, errorRate: number): Promise<Counts> {
  const total: Counts = { crashes: 0, errors: 0, doubts: 0, consumed: 0 };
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

/** Seeds, operations of each, and the share of the disk's operations that fail. */
type Row = readonly [seeds: number, operations: number, errorRate: number];

const always: readonly Row[] = [
  [4, 5_000, 0],
  [8, 1_000, 0],
  [4, 2_000, 0.1],
  [8, 1_200, 0.1],
];
/** `pnpm test:long` runs these whole, `pnpm test` one seed of each with a tenth of the operations. */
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
  ? [...always, ...long]
  : [...always, ...long.map(([, operations, rate]): Row => [1, operations / 10, rate])];

test.each(rows)(
  "%i times %i operations, with %f of all disk operations failing, lose nothing",
  { timeout: 1_800_000 },
  async (...row) => {
    const [seeds, operations, errorRate] = row;
    const { crashes, errors, doubts, consumed } = await run(...row);
    expect(crashes).toBeGreaterThan((seeds * operations) / 25);
    expect(consumed).toBeGreaterThan((seeds * operations) / 30);
    expect(errors > 0).toBe(errorRate > 0);
    expect(doubts > 0).toBe(errorRate > 0);
  },
);
