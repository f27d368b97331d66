import { runDetached } from "@octopii/common";
import { runWatched } from "@octopii/machine-common";
import { CoreError } from "../../types/errors.ts";
import type { ExecutorHooks, RunContained } from "../../types/executor-hooks.ts";

/**
 * Runs `work`, whose handlers may have stopped another node, under one watchdog. A handler that
 * calls `process.exit()` gets an exception. The watchdog terminates `work` at any statement and
 * skips its `finally` blocks, which can damage the process. Use it only for resent calls.
 * @param work - Must not throw.
 * @param limitMs - Default: three election timeouts, for queries, which get no announced pause.
 * @returns The error for the running handler if `work` was terminated, otherwise null.
 */
export type Watchdog = (work: () => void, limitMs?: number) => Error | null;

/** A correct handler that has cost its node one election must still be able to finish. */
const maxElectionTimeouts = 3;

export function createWatchdog(
  runContained: RunContained,
  electionTimeoutMs: number,
  hooks: ExecutorHooks | undefined,
): Watchdog {
  return (work, limitMs = maxElectionTimeouts * electionTimeoutMs) => {
    try {
      runDetached(runWatched, runContained, work, limitMs);
      return null;
    } catch (cause) {
      // The definition may come from another copy of this package, with its own guard.
      hooks?.restoreBuiltIns();
      const message = `The handler did not return within ${limitMs} ms, the limit for a call that is resent after its node was lost, or forwarded during a deploy. Look for an endless loop, or use paging: handle one page of rows in each call.`;
      return new CoreError("OCTOPII_HANDLER_FAILED", message, { cause });
    }
  };
}
