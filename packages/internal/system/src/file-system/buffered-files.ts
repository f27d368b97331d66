import { fdatasyncSync } from "node:fs";
import { shareAcrossCopies } from "@octopii/common";

/** The descriptors of the open files that are writable without `durableWrites`. */
export const bufferedFiles: Set<number> = /* @__PURE__ */ shareAcrossCopies(
  "bufferedFiles.v1",
  () => new Set<number>(),
);

/**
 * The same for each log thread. They are separate, because another file may reuse a descriptor
 * before the thread has reported that it is closed.
 */
export const threadBufferedFiles: Map<object, readonly number[]> =
  /* @__PURE__ */ shareAcrossCopies(
    "threadBufferedFiles.v1",
    () => new Map<object, readonly number[]>(),
  );

/**
 * A network file system sends cached writes when the kernel closes the files of an ended process.
 * By then another host may own them. An exiting process therefore fsyncs them before it unlocks.
 */
export function flushBufferedFiles(): void {
  for (const descriptor of bufferedFiles) fdatasyncSync(descriptor);
  bufferedFiles.clear();
  for (const descriptor of [...threadBufferedFiles.values()].flat()) fdatasyncSync(descriptor);
  threadBufferedFiles.clear();
}
