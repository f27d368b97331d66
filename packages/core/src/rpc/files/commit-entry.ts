import type { Lifecycle } from "../../context/lifecycle.js";
import { encodeFileEntry } from "../../protocol/envelope.js";
import { toCallerError } from "../../protocol/error-mapping.js";
import type { FileEntry } from "../../protocol/file-entry.js";
import { type AttemptLimits, maxRetryDelayMs, RetryState } from "../../protocol/retry.js";
import { isCoreError } from "../../types/errors.js";
import type { FileParts } from "./collect-majority.js";

/** The node, as the calls on files see it. */
export interface FileHost
  extends Pick<
    Lifecycle<FileParts>,
    "context" | "pending" | "expectRunning" | "createRetryContext"
  > {
  expectClusterVersion(version: number): void;
  /** Makes one attempt to commit an entry, and resolves once this node has applied it. */
  send(entry: Uint8Array, limits: AttemptLimits): Promise<Uint8Array>;
}

/**
 * Commits a file entry, and returns the catalog's result. Resending one is harmless. A change of
 * voters may pause `stage` for as long as a large file takes, which does not count as a timeout.
 */
export async function commitEntry(
  host: FileHost,
  entry: FileEntry,
  { timeoutMs, signal }: AttemptLimits,
  state: RetryState = new RetryState(true),
): Promise<string> {
  const data = encodeFileEntry(entry);
  const attempt = async (limits: AttemptLimits): Promise<Uint8Array | null> => {
    try {
      return await host.send(data, limits);
    } catch (cause) {
      const error = toCallerError(cause);
      if (isCoreError(error, "OCTOPII_UNAVAILABLE") && error.details.limit === "stage") return null;
      // The entry of an aborted attempt may still commit.
      state.mayHaveRun ||= signal?.aborted === true;
      throw cause;
    }
  };
  for (;;) {
    const attempts = host.createRetryContext({ timeoutMs, ...(signal && { signal }) });
    const result = await attempts.run(attempt, state, host.pending);
    if (result !== null) return Buffer.from(result).toString();
    await host.context.retryTimers.sleep(maxRetryDelayMs, signal);
  }
}
