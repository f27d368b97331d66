import { beforeAll, expect, test } from "vitest";
import openXxhash from "xxhash-wasm";
import { openWalrus, verifyWalrus } from "../src/index.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import { type Directory, FormatReader } from "./support/format-reader/log.js";
import { Corruption, type Xxh64 } from "./support/format-reader/segment.js";
import { describeLog, describeTopic } from "./support/model.js";
import { WorkloadRun } from "./support/workload-run.js";
import { smallLog, workloads } from "./support/workloads.js";

/*
 * Logs that walrus wrote, read by a reader that was written from docs/WALRUS-FORMAT.md alone. Where the two differ, the document or the
 * code is wrong.
 */

let xxh64: Xxh64;
beforeAll(async () => {
  const { h64Raw } = await openXxhash();
  xxh64 = (seed, bytes) => h64Raw(bytes, seed);
});

function directoryOf(disk: CrashDisk): Directory {
  return new Map([...disk.files()].map(([path, bytes]) => [path.slice("/log/".length), bytes]));
}

/** What the reader makes of a directory, in the words of {@link describeLog}; or that it is corrupt. */
function readBy(how: "readAll" | "readQuickly", directory: Directory): string {
  try {
    const { topics } = new FormatReader(directory, xxh64)[how]();
    return [...topics.values()]
      .map(({ name, first, next, entries, cursors }) => {
        const payloads = Array.from(
          { length: next - first },
          (_, at) => entries.get(first + at)?.payload ?? new Uint8Array(0),
        );
        return describeTopic(name, first, payloads, cursors);
      })
      .join("\n");
  } catch (error) {
    if (error instanceof Corruption) return "corrupt";
    throw error;
  }
}

test.each(workloads)(
  "the document is enough to read the log of %s, closed, open, and after any crash",
  async (_, bursts, changes) => {
    const disk = new CrashDisk();
    const random = seededRandom(3);
    let crashes = 0;
    disk.onIo = async (operation) => {
      if (operation === "read" || random() < 0.8) return;
      for (const crashed of disk.crashes(random, 2, 3)) {
        const directory = directoryOf(crashed);
        const log = await openWalrus({ ...smallLog, ...changes }, { fileSystem: crashed });
        const found = await describeLog(log);
        expect(readBy("readAll", directory)).toBe(found);
        expect(readBy("readQuickly", directory)).toBe(found);
        crashes++;
      }
    };
    const run = new WorkloadRun({ ...smallLog, ...changes }, disk);
    await run.run(bursts);
    const [found] = run.allowed;
    expect(readBy("readAll", directoryOf(disk))).toBe(found);
    expect(readBy("readQuickly", directoryOf(disk))).toBe(found);
    expect(crashes).toBeGreaterThan(40);
  },
);

test("the document tells corruption from a torn write as walrus does, byte for byte", async () => {
  const verdicts = { corrupt: 0, torn: 0 };
  for (const isClosed of [true, false]) {
    const disk = new CrashDisk();
    const log = await openWalrus(smallLog, { fileSystem: disk });
    for (let at = 0; at < 9; at++)
      await log.append(`topic ${at % 3}`, new Uint8Array(500).fill(at));
    await log.truncateFront("topic 1", 2);
    await log.append("topic 2", new Uint8Array(30));
    if (isClosed) await log.close();
    for (const [path, bytes] of disk.files()) {
      for (let at = 0; at < bytes.length; at += 7) {
        const flipped = new CrashDisk(disk.files());
        flipped.overwrite(path, at, (bytes[at] ?? 0) ^ (1 << (at % 8)));
        // The document's reader reads everything, and does not ask what still counts.
        const report = await verifyWalrus("/log", {}, { fileSystem: flipped });
        const sound = report.sound && report.deadCorruption.length === 0;
        const read = readBy("readAll", directoryOf(flipped));
        if ((read !== "corrupt") !== sound)
          expect.fail(
            `${path} flipped at ${at}: walrus finds it ${sound ? "sound" : "corrupt"}, the document not`,
          );
        verdicts[sound ? "torn" : "corrupt"]++;
      }
    }
  }
  expect(verdicts.corrupt).toBeGreaterThan(500);
  expect(verdicts.torn).toBeGreaterThan(10);
});
