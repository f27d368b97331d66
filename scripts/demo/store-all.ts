import type { CoordinationClient } from "../../packages/cli/dist/index.js";
import type { TrackedFile } from "./tracked-files.js";

/** Enough concurrent writes for the nodes to batch several into one fsync. */
const concurrency = 16;
/** The timeout per file, long enough for several elections. */
const timeoutMs = 60_000;

/**
 * Stores all files concurrently. The client retries each write across a failover.
 * @param onStored - called for each acknowledged file, with the start time of its write.
 */
export async function storeAll(
  files: readonly TrackedFile[],
  store: CoordinationClient,
  onStored: (startedAt: number) => void,
  signal: AbortSignal,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let file = files[next++]; file !== undefined; file = files[next++]) {
      const startedAt = performance.now();
      await store.commands.kvPut({ key: file.path, value: file.bytes }, { timeoutMs, signal });
      onStored(startedAt);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}
