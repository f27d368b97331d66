import { repairWalrus } from "../../src/tools/index.ts";
import type { RepairReport } from "../../src/tools/repair/types.ts";
import { type CrashDisk, seededRandom } from "./crash-disk.ts";

/**
 * Repairs a log. Returns the report and the crash images after every change. `most` and `samples`
 * are passed to `CrashDisk.crashes`.
 */
export async function repairWithCrashes(
  disk: CrashDisk,
  seed: number,
  most = 3,
  samples = 4,
): Promise<{ readonly report: RepairReport; readonly states: readonly CrashDisk[] }> {
  const states: CrashDisk[] = [];
  const random = seededRandom(seed);
  disk.onIo = async (operation) => {
    if (operation !== "read") states.push(...disk.crashes(random, most, samples));
  };
  return { report: await repairWalrus("/log", {}, { fileSystem: disk }), states };
}
