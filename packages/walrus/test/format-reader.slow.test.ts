import { beforeAll, expect, test } from "vitest";
import openXxhash from "xxhash-wasm";
import { openWalrus } from "../src/index.ts";
import { verifyWalrus } from "../src/tools/index.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import { type Directory, FormatReader } from "./support/format-reader/log.ts";
import { Corruption, type Xxh64 } from "./support/format-reader/segment.ts";
import { describeLog, describeTopic } from "./support/model.ts";
import { WorkloadRun } from "./support/workload-run.ts";
import { smallLog, workloads } from "./support/workloads.ts";

/*
 * Reads logs with an independent reader written from packages/walrus/FORMAT.md alone. If the
 * two disagree, either the document or the code is wrong.
 */

let xxh64: Xxh64;
beforeAll(async () => {
  const { h64Raw } = await openXxhash();
  xxh64 = (seed, bytes) => h64Raw(bytes, seed);
});

function listFiles(disk: CrashDisk): Directory {
  return new Map([...disk.files()].map(([path, bytes]) => [path.slice("/log/".length), bytes]));
}

/** Returns the reader's result in the format of {@link describeLog}, or "corrupt". */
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
  "reads the log of %s from the format document alone, also after crashes",
  async (_, bursts, changes) => {
    const disk = new CrashDisk();
    const random = seededRandom(3);
    let crashes = 0;
    disk.onIo = async (operation) => {
      if (operation === "read" || random() < 0.8) return;
      for (const crashed of disk.crashes(random, 2, 3)) {
        const directory = listFiles(crashed);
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
    expect(readBy("readAll", listFiles(disk))).toBe(found);
    expect(readBy("readQuickly", listFiles(disk))).toBe(found);
    expect(crashes).toBeGreaterThan(40);
  },
);

test("agrees with the format document on corruption versus torn write for each byte", async () => {
  const verdicts = { corrupt: 0, torn: 0 };
  for (const isClosed of [true, false]) {
    const disk = new CrashDisk();
    const log = await openWalrus(smallLog, { fileSystem: disk });
    for (let at = 0; at < 9; at++)
      await log.append(`topic ${at % 3}`, new Uint8Array(500).fill(at));
    await log.truncateFront("topic 1", 2);
    await log.append("topic 2", new Uint8Array(300).fill(3));
    if (isClosed) await log.close();
    for (const [path, bytes] of disk.files()) {
      for (let at = 0; at < bytes.length; at += 7) {
        // Every other change zeroes the rest of the sector, as an interrupted write may.
        const changed =
          at % 2 === 0 || bytes[at] === 0
            ? bytes.with(at, (bytes[at] ?? 0) ^ (1 << (at % 8)))
            : bytes.slice().fill(0, at, at - (at % 512) + 512);
        const flipped = new CrashDisk(disk.files().set(path, changed));
        // The independent reader also rejects corruption in dead data.
        const report = await verifyWalrus("/log", {}, { fileSystem: flipped });
        const valid = report.valid && report.deadCorruption.length === 0;
        const read = readBy("readAll", listFiles(flipped));
        if ((read !== "corrupt") !== valid)
          expect.fail(
            `${path} flipped at ${at}: walrus finds it ${valid ? "valid" : "corrupt"}, the document does not`,
          );
        verdicts[valid ? "torn" : "corrupt"]++;
      }
    }
  }
  expect(verdicts.corrupt).toBeGreaterThan(500);
  expect(verdicts.torn).toBeGreaterThan(10);
});
