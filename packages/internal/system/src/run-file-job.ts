import { shareAcrossCopies, trackFileOperation } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { type FileJob, runSteps, type StepResult } from "./file-system/file-steps.ts";
import { FileThread, supportsFileThreads } from "./file-system/file-thread.ts";
import { isRealFileSystem } from "./file-system.ts";

/** Bounds the memory, since each thread has its own heap. */
const maxThreads = 4;
/** Fewer files do not pay for a thread. */
const minSequences = 24;

/**
 * Each root has its own thread, so that a hung mount does not delay other directories. A thread has
 * the program of the copy that started it, so raise the key's version when a step changes.
 */
const threads = /* @__PURE__ */ shareAcrossCopies(
  "fileThreads.v2",
  () => new Map<string, FileThread>(),
);

/**
 * Runs many file operations, and returns the result of each sequence. Never rejects.
 *
 * For a small file, a round trip through libuv's pool costs several times as much as the system
 * call. The real file system therefore passes the whole job to a worker thread if it can.
 */
export async function runFileJob(fileSystem: FileSystem, job: FileJob): Promise<StepResult[]> {
  if (job.sequences.length >= minSequences && isRealFileSystem(fileSystem)) {
    const thread = threads.get(job.root) ?? startThread(job.root);
    await thread?.started;
    if (thread?.isResponsive && !job.signal.aborted)
      return trackFileOperation(() => thread.run(job));
  }
  return runSteps(fileSystem, job);
}

function startThread(root: string): FileThread | null {
  if (threads.size >= maxThreads || !supportsFileThreads()) return null;
  try {
    const thread = new FileThread(() => threads.delete(root));
    threads.set(root, thread);
    return thread;
  } catch {
    return null;
  }
}
