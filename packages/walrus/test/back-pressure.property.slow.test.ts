import { expect, test } from "vitest";
import {
  type Cursor,
  isWalrusError,
  openWalrus,
  type Walrus,
  type WalrusOptions,
} from "../src/index.ts";
import { rest as turns } from "./support/calls.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";

const segmentBytes = 4096;
const appended = 150;
/** Far more event loop turns than any schedule needs. */
const maxTurns = 30_000;

/** The fill byte of the entry that is never truncated. */
const idle = 7;

function corruptIdleEntry(disk: CrashDisk): void {
  for (const [path, bytes] of disk.files()) {
    const at = Buffer.from(bytes).indexOf(Buffer.alloc(20, idle));
    if (at >= 0) disk.overwrite(path, at, idle + 1);
  }
}

/** A mostly full log, with writers that wait for space and readers that free it. */
class Traffic {
  readonly problems = new Set<string>();
  readonly #random: () => number;
  readonly #options: WalrusOptions;
  readonly #topics: readonly string[];
  /** The number in each entry's payload, by topic and index. */
  readonly #written = new Map<string, number>();
  /** The numbers of the pending appends. */
  readonly #unsettled = new Set<number>();
  readonly #keptSegments: number;
  /** Whether to corrupt an entry that is never read but must be rewritten. */
  readonly #isCorrupt: boolean;
  #numbers = 0;
  #writing = 3;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#topics = ["a", "b", "c"].slice(0, this.#pick([1, 2, 3]));
    const segments = this.#pick([4, 5, 8, 16, 48]);
    this.#keptSegments = this.#pick([0, 0, segments - 4]);
    this.#isCorrupt = this.#random() < 0.2;
    this.#options = {
      ...{ directory: "/log", segmentBytes, whenFull: "wait", maxRecordBytes: 2_000 },
      maxDiskBytes: segments * segmentBytes,
      maxQueuedBytes: this.#pick([3_000, 20_000]),
      retention: this.#pick(["manual", "consumed"]),
      sync: this.#pick(["always", "never", "interval"]),
      blocking: this.#pick([true, false, false]),
    };
  }

  async run(): Promise<void> {
    const disk = new CrashDisk();
    const log = await openWalrus(this.#options, { fileSystem: disk });
    // This entry is never truncated, so it is rewritten repeatedly.
    await log.append("idle", new Uint8Array(20).fill(idle));
    const kept = [{ topic: "kept", append: [new Uint8Array(1_200), new Uint8Array(1_200)] }];
    while (log.status().bytes < this.#keptSegments * segmentBytes) await log.appendBatch(kept);
    if (this.#isCorrupt) corruptIdleEntry(disk);
    disk.onIo = () => turns(Math.floor(this.#random() * 3));
    const writers = [1, 2, 3].map(() => this.#write(log));
    const readers = this.#topics.map((topic) =>
      this.#read(log, log.cursor(topic, "reader", { mode: "at-least-once" })),
    );
    for (let turn = 0; this.#writing > 0 && turn < maxTurns; turn++) await turns(1);
    if (this.#writing > 0) this.problems.add(`writers are stuck: ${JSON.stringify(log.status())}`);
    this.#writing = 0;
    await Promise.all(readers);
    await log.close();
    await Promise.all(writers);
  }

  async #write(log: Walrus): Promise<void> {
    while (this.#numbers < appended) {
      const number = ++this.#numbers;
      const topic = this.#pick(this.#topics);
      const payload = new Uint8Array(4 + Math.floor(this.#random() * this.#pick([20, 900, 1_900])));
      new DataView(payload.buffer).setUint32(0, number);
      const abortable = new AbortController();
      const taken = log.append(topic, payload, { signal: abortable.signal });
      this.#unsettled.add(number);
      if (this.#random() < 0.1)
        void this.#sync(log).catch((error: unknown) => this.#checkExpectedError(error));
      // The caller may reuse a short payload immediately.
      payload.fill(255);
      if (this.#random() < 0.15)
        void turns(Math.floor(this.#random() * 20)).then(() =>
          abortable.abort(new Error("enough")),
        );
      await taken.then(
        (index) => this.#written.set(`${topic} ${index}`, number),
        (error: unknown) => this.#checkExpectedError(error, abortable.signal),
      );
      this.#unsettled.delete(number);
    }
    this.#writing--;
  }

  async #sync(log: Walrus): Promise<void> {
    const before = [...this.#unsettled];
    await log.sync();
    // Writers see their results a few microtasks after the log settles them.
    await turns(1);
    if (before.some((number) => this.#unsettled.has(number)))
      this.problems.add("a sync did not wait for an append that was called before it");
  }

  async #read(log: Walrus, cursor: Cursor): Promise<void> {
    for (let next = 1; this.#writing > 0; await turns(Math.floor(this.#random() * 4))) {
      const entries = await cursor
        .consume({ maxEntries: this.#pick([1, 5, 100]) })
        .catch((error: unknown) => this.#checkExpectedError(error));
      for (const { index, payload } of entries ?? []) {
        if (index !== next)
          this.problems.add(`${cursor.topic} returned entry ${index} instead of ${next}`);
        next = index + 1;
        const number = new DataView(payload.buffer, payload.byteOffset).getUint32(0);
        if (
          (this.#written.get(`${cursor.topic} ${index}`) ?? number) !== number ||
          number > appended + 3
        )
          this.problems.add(`${cursor.topic} ${index} holds the wrong payload ${number}`);
      }
      try {
        if (entries?.length) await cursor.checkpoint(next - 1);
      } catch (error) {
        this.#checkExpectedError(error);
        // The batch is unacknowledged, so it is delivered again.
        next = entries?.[0]?.index ?? next;
      }
      if (this.#options.retention === "manual")
        await log
          .truncateFront(cursor.topic, next)
          .catch((error: unknown) => this.#checkExpectedError(error));
    }
  }

  #checkExpectedError(error: unknown, signal?: AbortSignal): void {
    if (error === signal?.reason || isWalrusError(error, "OCTOPII_WALRUS_BUSY")) return;
    const isCorruptionError =
      isWalrusError(error, "OCTOPII_WALRUS_FULL") &&
      isWalrusError(error.cause, "OCTOPII_WALRUS_CORRUPT");
    if (!this.#isCorrupt || !isCorruptionError) this.problems.add(String(error));
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)] as T;
  }
}

test("unblocks all waiting writers as readers free space, and loses nothing", {
  timeout: 120_000,
}, async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const traffic = new Traffic(seed);
    await traffic.run();
    expect([...traffic.problems], `seed ${seed}`).toEqual([]);
  }
});
