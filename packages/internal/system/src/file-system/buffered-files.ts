import { fdatasyncSync } from "node:fs";
import { shareAcrossCopies } from "@octopii/common";

/** The descriptors of the open files that are writable without `durableWrites`. */
export const bufferedFiles: Set<number> = /* @__PURE__ */ shareAcrossCopies(
  "bufferedFiles.v1",
  () => new Set<number>(),
);

/**
 * A network file system sends cached writes when the kernel closes the files of an ended process.
 * By then another host may own them. An exiting process therefore fsyncs them before it unlocks.
 */
export function flushBufferedFiles(): void {
  for (const descriptor of bufferedFiles) fdatasyncSync(descriptor);
  bufferedFiles.clear();
}
