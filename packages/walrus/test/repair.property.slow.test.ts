import { expect, test } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { repairWalrus } from "../src/tools/index.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";

/**
 * Corrupts random logs at random. A repaired log must open, have no gaps and return no replaced
 * entry.
 */

const seeds = 80;
const options = { directory: "/log", segmentBytes: 4096 };
const topics = ["a", "b", "c"];

/** For each topic and index, the payloads written to it and the step of each. */
type History = Map<string, { step: number; payload: string }[]>;
const hex = (payload: Uint8Array): string => Buffer.from(payload).toString("hex");

async function step(
  log: Walrus,
  below: (limit: number) => number,
  history: History,
  number: number,
): Promise<unknown> {
  const topic = topics[below(topics.length)] ?? "a";
  const { first, next } = log.bounds(topic);
  const dice = below(20);
  const cut = dice > 2 || next === first ? next : first + below(next - first);
  if (dice === 0 && cut < next) return log.truncateBack(topic, cut);
  if (dice === 3) {
    const index = first + below(next - first + 3);
    if (log.cursors(topic).has("reader"))
      await log.cursor(topic, "reader", { mode: "at-most-once" }).seek(index);
    else await log.dropCursor(topic, "reader");
    return log.truncateFront(topic, index);
  }
  if (dice === 4)
    return log.cursor(topic, "reader", { mode: "at-most-once" }).consume({ maxEntries: 2 });
  const append = Array.from({ length: 1 + below(3) }, () =>
    new Uint8Array(4 + below(300)).fill(number),
  );
  for (const [at, payload] of append.entries()) {
    const key = `${topic} ${cut + at}`;
    history.set(key, [...(history.get(key) ?? []), { step: number, payload: hex(payload) }]);
  }
  return log.appendBatch([
    ...(cut < next ? [{ topic, truncateBack: cut }] : []),
    { topic, append },
  ]);
}

/** Returns the steps `[first, next)` during which a payload was the current one at its index. */
function currentAt(
  history: History,
  key: string,
  payload: string,
): { first: number; next: number } {
  const given = history.get(key) ?? [];
  const at = given.findIndex((one) => one.payload === payload);
  return {
    first: given[at]?.step ?? Number.POSITIVE_INFINITY,
    next: given[at + 1]?.step ?? Number.POSITIVE_INFINITY,
  };
}

/** Corrupts a byte, zeroes a sector, truncates a file or deletes one. */
function corruptRandomly(files: Map<string, Uint8Array>, below: (limit: number) => number): void {
  const names = [...files.keys()].filter((name) => name.endsWith(".wal"));
  const name = names[below(names.length)] ?? "";
  const bytes = files.get(name) ?? new Uint8Array(0);
  const at = below(bytes.length);
  const dice = below(10);
  if (dice < 6) bytes[at] = (bytes[at] ?? 0) ^ (1 + below(255));
  else if (dice < 8) bytes.fill(0, at, at + 512);
  else if (dice < 9 || names.length === 1) files.set(name, bytes.slice(0, at));
  else files.delete(name);
}

test("repairs random corruption without leaving gaps or replaced entries", {
  timeout: 120_000,
}, async () => {
  const outcomes = { rejected: 0, lossy: 0, lossless: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    const random = seededRandom(seed);
    const below = (limit: number): number => Math.floor(random() * limit);
    const disk = new CrashDisk();
    const history: History = new Map();
    const log = await openWalrus(options, { fileSystem: disk });
    for (let left = 20 + below(80); left > 0; left--) await step(log, below, history, 100 - left);
    await log.close();
    const files = disk.files();
    for (let left = 1 + below(2); left > 0; left--) corruptRandomly(files, below);
    const fileSystem = new CrashDisk(files);
    const report = await repairWalrus("/log", {}, { fileSystem }).catch((error: Error) => error);
    if (report instanceof Error) {
      expect(report.message, `seed ${seed}`).toMatch(/nothing was changed/i);
      outcomes.rejected++;
      continue;
    }
    const again = await openWalrus({ ...options, verifyOnOpen: "all" }, { fileSystem });
    // All readable entries must be from the same step.
    let from = 0;
    let to = Number.POSITIVE_INFINITY;
    for (const topic of topics) {
      const { first, next } = again.bounds(topic);
      const entries = await again
        .read(topic, first, { maxEntries: 1000 })
        .catch((error: unknown) => {
          expect(error, `seed ${seed}`).toMatchObject({ code: "OCTOPII_WALRUS_DATA_LOSS" });
          expect(report.newLogId, `seed ${seed}`).not.toBeNull();
          return null;
        });
      if (entries === null) continue;
      // A replay that succeeds is complete.
      expect(first, `seed ${seed}`).toBeLessThanOrEqual(log.bounds(topic).first);
      expect(next, `seed ${seed}`).toBe(log.bounds(topic).next);
      expect(entries.length, `seed ${seed}`).toBe(next - first);
      for (const { index, payload } of entries) {
        const current = currentAt(history, `${topic} ${index}`, hex(payload));
        from = Math.max(from, current.first);
        to = Math.min(to, current.next);
      }
      if (report.newLogId === null)
        expect({ first, next }, `seed ${seed}`).toEqual(log.bounds(topic));
    }
    expect(from, `seed ${seed}`).toBeLessThan(to);
    await again.close();
    outcomes[report.newLogId === null ? "lossless" : "lossy"]++;
  }
  expect(outcomes.rejected).toBeLessThan(seeds / 10);
  expect(outcomes.lossy).toBeGreaterThan(seeds / 4);
  expect(outcomes.lossless).toBeGreaterThan(seeds / 10);
});
