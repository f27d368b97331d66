import { onAbort, shareAcrossCopies } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { isRealFileSystem } from "@octopii/system";

export interface JobOptions {
  /** Rejects the call. A job that has not started is then dropped. */
  readonly signal?: AbortSignal | undefined;
  /** Also called for the jobs ahead, so that a wait behind slow ones does not look like a hang. */
  readonly onProgress?: (() => void) | undefined;
  /** Overtakes the jobs that are not urgent. */
  readonly isUrgent?: boolean;
  /** Calls with the same key share a job, as long as it has not started. */
  readonly key?: string;
}

interface Job extends Pick<JobOptions, "isUrgent" | "key"> {
  readonly work: (onProgress: () => void) => Promise<unknown>;
  readonly callers: Set<PromiseWithResolvers<unknown> & Pick<JobOptions, "onProgress">>;
}

/** The waiting jobs of each busy directory, for the real file system and for each injected one. */
const queues = /* @__PURE__ */ shareAcrossCopies("backupDirectories.v1", () => ({
  real: new Map<string, Set<Job>>(),
  injected: new WeakMap<FileSystem, Map<string, Set<Job>>>(),
}));

/**
 * Runs `work` once no other job of this thread uses the directory. It must make one call at a time.
 *
 * A system call on a hung mount cannot be cancelled, and keeps one of libuv's four threads, which
 * all file access of the process needs. The next job therefore starts only when the previous one
 * has ended, even if its caller has timed out. Each term and each restore opens the destination
 * again, so the queue belongs to the path.
 */
export async function runInDirectory<Result>(
  fileSystem: FileSystem,
  root: string,
  options: JobOptions,
  work: (onProgress: () => void) => Promise<Result>,
): Promise<Result> {
  const { signal, onProgress, key } = options;
  signal?.throwIfAborted();
  const directories = isRealFileSystem(fileSystem)
    ? queues.real
    : queues.injected.getOrInsertComputed(fileSystem, () => new Map());
  const isIdle = !directories.has(root);
  const waiting = directories.getOrInsertComputed(root, () => new Set());
  const shared = key === undefined ? undefined : waiting.values().find((one) => one.key === key);
  const job: Job = shared ?? { ...options, work, callers: new Set() };
  const caller = { ...Promise.withResolvers<unknown>(), onProgress };
  job.callers.add(caller);
  waiting.add(job);
  const stopListening = onAbort(signal, (reason) => {
    job.callers.delete(caller);
    if (job.callers.size === 0) waiting.delete(job);
    caller.reject(reason);
  });
  if (isIdle) void drain(waiting, () => directories.delete(root));
  return (await caller.promise.finally(stopListening)) as Result;
}

async function drain(waiting: Set<Job>, onIdle: () => void): Promise<void> {
  while (waiting.size > 0) {
    const job = (waiting.values().find((one) => one.isUrgent) ??
      waiting.values().next().value) as Job;
    waiting.delete(job);
    const onProgress = (): void => {
      for (const { callers } of [job, ...waiting]) for (const one of callers) one.onProgress?.();
    };
    try {
      const result = await job.work(onProgress);
      for (const one of job.callers) one.resolve(result);
    } catch (error) {
      for (const one of job.callers) one.reject(error);
    }
  }
  onIdle();
}
