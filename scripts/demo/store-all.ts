import { retry } from "../../packages/cli/dist/index.js";
import { type Client, keyValueClient } from "../../packages/core/dist/index.js";
import type { TrackedFile } from "./tracked-files.js";

/** Enough concurrent writes for the nodes to batch several into one fsync. */
const concurrency = 16;
/** The timeout per file, long enough for several elections. */
const timeoutMs = 60_000;
/** The timeout of the first attempt: far above normal latency, but short if the leader has died. */
const attemptTimeoutMs = 500;

/** Retry counters, which {@link storeAll} increments. */
export interface RetryCounts {
  /** Attempts beyond the first of each put. */
  repeated: number;
  /** Retries that followed an attempt with an unknown outcome. */
  unknown: number;
}

/**
 * Stores all files concurrently. Retrying a put with an unknown outcome is safe, because only one
 * worker writes each key and it always writes the same bytes.
 * @param onStored - called for each acknowledged file, with the start time of the successful
 *   attempt.
 */
export async function storeAll(
  files: readonly TrackedFile[],
  client: Client,
  onStored: (startedAt: number) => void,
  retries: RetryCounts,
  signal: AbortSignal,
): Promise<void> {
  const kv = keyValueClient(client);
  let next = 0;
  const onUnknown = (): void => {
    retries.unknown += 1;
  };
  const worker = async (): Promise<void> => {
    for (let file = files[next++]; file !== undefined; file = files[next++]) {
      const { path, bytes } = file;
      let startedAt = 0;
      let attempts = 0;
      const put = (limitMs: number): Promise<boolean> => {
        attempts += 1;
        startedAt = performance.now();
        return kv.put(path, bytes, { timeoutMs: limitMs, signal });
      };
      await retry(put, {
        timeoutMs,
        attemptTimeoutMs,
        effect: "idempotent",
        signal,
        onUnknown,
      });
      retries.repeated += attempts - 1;
      onStored(startedAt);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}
