import { ifMissing } from "@octopii/common";
import type { NodeContext, RunningNode } from "../node-context.js";
import { purgeLog } from "./purge-log.js";

const maxCheckIntervalMs = 60 * 60 * 1000;

/**
 * Purges the log once it has held an entry for `logRetentionMs`, until the node closes. The time is
 * that of an empty file, so that it survives restarts. An idle node writes nothing.
 */
export function expireLog(context: NodeContext, running: RunningNode): void {
  const { directory, logRetentionMs } = context.config;
  const { clock, scheduler, fileSystem, logger, stateMachine } = context.dependencies;
  if (stateMachine.snapshot === undefined) return;
  const { raft } = running.group;
  const path = `${directory}/unpurged-since`;
  const intervalMs = Math.min(maxCheckIntervalMs, logRetentionMs / 16);
  let purgedIndex = 0;
  const check = async (): Promise<void> => {
    if (raft.status().appliedIndex <= purgedIndex) return;
    const marker = await fileSystem.stat(path).catch(ifMissing(null));
    if (marker === null) return (await fileSystem.open(path, { mode: "create" })).close();
    // A time far ahead comes from a wrong clock, and must not postpone the purge indefinitely.
    if (Math.abs(clock.wallTime() - marker.modifiedAtMs) < logRetentionMs) return;
    purgedIndex = await purgeLog(context, running, { timeoutMs: maxCheckIntervalMs });
    await fileSystem.remove(path);
  };
  const schedule = (): void => {
    if (raft.stoppedBy !== null) return;
    scheduler.setTimer(intervalMs, () => void check().catch(warn).then(schedule));
  };
  const warn = (error: unknown): void => {
    if (raft.stoppedBy === null) logger.warn({ error }, "Failed to purge the log; retrying later");
  };
  schedule();
}
