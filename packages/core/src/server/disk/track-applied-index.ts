import type { RaftNode } from "@octopii/raft";
import type { DataDirectory } from "../../storage/directory/data-directory.js";
import type { NodeContext } from "../node-context.js";

const intervalMs = 100;

/** Periodically records the applied index in the data directory, until Raft stops. */
export function trackAppliedIndex(
  { dependencies: { scheduler, logger } }: NodeContext,
  directory: DataDirectory,
  raft: RaftNode<unknown>,
): void {
  // Replaying the log after a restart must not lower the recorded index.
  let recorded = directory.appliedIndex;
  const run = async (): Promise<void> => {
    if (raft.stoppedBy !== null) return;
    const { appliedIndex, durableIndex } = raft.status();
    const index = Math.min(appliedIndex, durableIndex);
    if (index > recorded) {
      recorded = index;
      await directory
        .recordAppliedIndex(index)
        .catch((error: unknown) => logger.debug({ error }, "Failed to record the applied index"));
    }
    if (raft.stoppedBy === null) scheduler.setTimer(intervalMs, () => void run());
  };
  scheduler.setTimer(intervalMs, () => void run());
}
