import type { NodeParts } from "../../context/node-parts.ts";
import type { Executor } from "../../replication/executor/executor.ts";
import type { Feature } from "../../types/feature.ts";

/**
 * Makes a leader log the fields that its definition has added to a typed state. Their initial
 * values may differ between processes, so no query reads one before it is in the log. Older code
 * keeps the fields that it does not know, so unlike a migration, this needs no poll of the voters.
 */
export function logNewFields(
  { config, logger, group, events }: NodeParts,
  executor: Executor,
): Feature {
  const { hooks } = executor;
  let isRunning = false;
  async function propose(): Promise<void> {
    // A new leader may not have applied the fields that its predecessor has logged.
    await group.raft.readIndex({ timeoutMs: config.electionTimeoutMs });
    if (hooks.hasNewFields && group.stateMachine.isWorking && !group.isOutvoted)
      await executor.proposeMigration();
  }
  function start(): void {
    if (isRunning || group.raft.leaderId !== config.id || group.isBelowMinVersion) return;
    isRunning = true;
    void propose()
      .catch((error: unknown) => logger.debug({ error }, "New fields were not committed; retrying"))
      .finally(() => {
        isRunning = false;
      });
  }
  events.emitter.on("leader:changed", () => {
    // A node that has just started may still have to replay its log, so it cannot tell yet.
    if (hooks.hasNewFields || hooks.stateVersion < hooks.release.version) start();
  });
  return {
    runRound() {
      if (hooks.hasNewFields) start();
    },
  };
}
