import { openWalrus } from "../../src/index.ts";
import { CrashDisk } from "./crash-disk.ts";

/** The path of a segment. */
export const segment = (number: number): string => `/log/${String(number).padStart(16, "0")}.wal`;

/** Returns the sorted paths of the segments among `files`. */
export const listSegments = (files: Map<string, Uint8Array>): string[] =>
  [...files.keys()].filter((name) => name.endsWith(".wal")).sort();

/** Returns the files of a closed log with sixty entries. */
export async function closedLog(segmentBytes = 4096): Promise<Map<string, Uint8Array>> {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log", segmentBytes }, { fileSystem: disk });
  for (let i = 0; i < 60; i++) await log.append("a", new Uint8Array(400));
  await log.close();
  return disk.files();
}
