import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RecordType } from "../src/format/format.ts";
import { openWalrus, type Walrus } from "../src/index.ts";
import { SegmentTable } from "../src/state/segment-table.ts";
import { TopicIndex } from "../src/state/topic-index.ts";
import { FrameRecords } from "../src/write/frame-records.ts";
import { CrashDisk } from "./support/crash-disk.ts";
import { describeLog, Model, payload } from "./support/model.ts";

type Step =
  | { readonly kind: "append"; readonly topic: string; readonly lengths: readonly number[] }
  | { readonly kind: "back" | "front"; readonly topic: string; readonly share: number }
  | { readonly kind: "delete"; readonly topic: string }
  | { readonly kind: "reopen" | "crash" };

const topic = fc.constantFrom("a", "b", "c");
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("append" as const),
      topic,
      lengths: fc.array(fc.nat(1500), { maxLength: 6 }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constantFrom("back" as const, "front" as const),
      topic,
      share: fc.double({ min: 0, max: 1.3, noNaN: true }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("delete" as const), topic }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constantFrom("reopen" as const, "crash" as const) }),
  },
);

test("matches the model through truncation, deletion, reclaim, restarts and crashes", async () => {
  const options = { directory: "/log", segmentBytes: 4096 };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
      let disk = new CrashDisk();
      let log: Walrus = await openWalrus(options, { fileSystem: disk });
      const model = new Model();
      for (const [number, next] of steps.entries()) {
        if (!("topic" in next)) {
          if (next.kind === "reopen") await log.close();
          else disk = new CrashDisk(disk.files());
          log = await openWalrus(options, { fileSystem: disk });
        } else if (next.kind === "delete") {
          model.apply({ deleteTopic: next.topic });
          await log.deleteTopic(next.topic);
        } else if ("lengths" in next) {
          const append = next.lengths.map((length, at) =>
            payload(`${next.topic} ${number}.${at}`, length),
          );
          model.apply([{ topic: next.topic, append }]);
          await log.appendBatch([{ topic: next.topic, append }]);
        } else {
          const { first, next: end } = log.bounds(next.topic);
          const index = first + Math.floor((end - first) * next.share);
          const operation =
            next.kind === "back"
              ? { topic: next.topic, truncateBack: index }
              : { topic: next.topic, truncateFront: index };
          model.apply([operation]);
          await log.appendBatch([operation]);
        }
      }
      for (const [name, { entries }] of model.topics)
        expect(await log.size(name)).toBe(Buffer.concat(entries).length);
      expect(await describeLog(log)).toBe(model.describe());
      await log.close();
      expect(await describeLog(await openWalrus(options, { fileSystem: disk }))).toBe(
        model.describe(),
      );
    }),
    { numRuns: 150 },
  );
});

interface EntryLocation {
  readonly segment: number;
  readonly offset: number;
  readonly length: number;
}

/** Compares a topic index with a plain map, and the segments' live run counts with a recount. */
function exercise(
  moves: readonly {
    readonly kind: "append" | "back" | "front" | "move";
    readonly amount: number;
  }[],
): void {
  const segments = new SegmentTable();
  segments.add(1, 100, 0);
  const index = new TopicIndex({ id: 1, name: "a", first: 1, next: 1 }, segments);
  const locations = new Map<number, EntryLocation>();
  let first = 1;
  let next = 1;
  for (const { kind, amount } of moves) {
    if (kind === "append") {
      if (amount % 3 === 0) segments.add(segments.last + 1, 100, 0);
      const records = new FrameRecords();
      for (let at = 0; at < amount; at++) {
        const location = { segment: segments.last, offset: (next * 7) % 4_000_000_000, length: at };
        records.add(RecordType.append, index.id, next, location.offset, location.length);
        locations.set(next++, location);
      }
      // Add a record that `appendAll` must not take: wrong topic, type or index.
      records.add(
        amount % 2 === 0 ? RecordType.append : RecordType.move,
        index.id + (amount % 2),
        next + (amount % 2 === 0 ? 1 : 0),
        9,
        9,
      );
      expect(index.appendAll(records, 0, segments.last)).toBe(amount);
    } else if (kind === "move") {
      // Like the rewriter, move entries from the oldest segment to the newest.
      segments.add(segments.last + 1, 100, 0);
      const oldest = Math.min(...[...locations.values()].map((location) => location.segment));
      for (const [at, { segment, length }] of [...locations].sort(([a], [b]) => a - b)) {
        if (segment !== oldest || at % 5 === amount % 5) continue;
        const location = { segment: segments.last, offset: at * 3, length };
        index.move(at, location.segment, location.offset, location.length);
        locations.set(at, location);
      }
    } else if (kind === "back") {
      const keep = first + Math.floor(((next - first) * (amount % 100)) / 100);
      index.truncateBack(keep);
      for (let at = keep; at < next; at++) locations.delete(at);
      next = keep;
    } else {
      const keep = first + Math.floor(((next - first) * (amount % 120)) / 100);
      index.truncateFront(keep);
      for (let at = first; at < keep; at++) locations.delete(at);
      first = keep;
      next = Math.max(next, keep);
    }
    expect([index.first, index.next, index.missing]).toEqual([first, next, null]);
  }
  for (const [at, location] of locations) {
    const [run] = index.runsFrom(at, 1);
    const slot = (at - (run?.table.first ?? 0)) * 2;
    const found = {
      segment: run?.table.segment,
      offset: run?.table.locations?.[slot],
      length: run?.table.locations?.[slot + 1],
    };
    const isThere = run !== undefined && run.first <= at && at < run.next;
    if (
      !isThere ||
      found.segment !== location.segment ||
      found.offset !== location.offset ||
      found.length !== location.length
    ) {
      expect.fail(`entry ${at}: ${JSON.stringify(found)} instead of ${JSON.stringify(location)}`);
    }
  }
  const live = new Set([...locations.values()].map((location) => location.segment));
  const removable: number[] = [];
  for (let number = segments.removable(); number !== null; number = segments.removable()) {
    removable.push(number);
    segments.removeFirst();
  }
  const oldestLive = Math.min(segments.last, ...live);
  expect(removable).toEqual(Array.from({ length: removable.length }, (_, at) => at + 1));
  expect(segments.first).toBe(oldestLive);
}

test("tracks every entry and live segment through any truncation", async () => {
  const moves = fc.array(
    fc.record({
      kind: fc.constantFrom(
        "append" as const,
        "append" as const,
        "back" as const,
        "front" as const,
        "move" as const,
      ),
      amount: fc.nat(3000),
    }),
    {
      maxLength: 25,
    },
  );
  await fc.assert(fc.property(moves, exercise), { numRuns: 150 });
});
