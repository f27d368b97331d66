import { getErrorMessage } from "@octopii/common";
import { listMembers } from "@octopii/raft";
import type { NodeParts } from "../../context/node-parts.ts";
import { claimOwnBackupMethod } from "../../protocol/methods.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import type { DisplacedHistory } from "../../types/backup.ts";
import type { RunningBackup } from "../../types/backup-extension.ts";
import { CoreError } from "../../types/errors.ts";

interface ClaimParts extends NodeParts {
  readonly continuousBackup: RunningBackup | undefined;
}

/**
 * Takes over the backup's destination: starts a new history there, unless this cluster already owns
 * the current one. Runs on the leader.
 */
export async function claimBackup(
  leader: ClaimParts,
  limits: AttemptLimits,
): Promise<DisplacedHistory | null> {
  const { config, group, continuousBackup } = leader;
  await group.raft.readIndex(limits);
  if (continuousBackup === undefined) {
    const message = "The leader has no continuous backup. Give every node the option backup.";
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
  return config.backup?.isPerNode ? claimOnAll(leader, limits) : continuousBackup.claim(limits);
}

/** Makes every member claim its own destination. Returns one of the histories that have ended. */
async function claimOnAll(
  { group, memberCalls }: NodeParts,
  limits: AttemptLimits,
): Promise<DisplacedHistory | null> {
  // The members' deadline is earlier, so that the caller learns which of them has timed out.
  const options = { ...limits, timeoutMs: Math.ceil(0.9 * limits.timeoutMs) };
  const members = listMembers(group.raft.status().configuration);
  const results = await Promise.allSettled(
    members.map(async (id) => memberCalls.callNow(id, claimOwnBackupMethod, undefined, options)),
  );
  limits.signal?.throwIfAborted();
  let displaced: DisplacedHistory | null = null;
  const failures: string[] = [];
  for (const [at, result] of results.entries())
    if (result.status === "fulfilled") displaced ??= result.value;
    else failures.push(`Node ${members[at]}: ${getErrorMessage(result.reason)}`);
  if (failures.length === 0) return displaced;
  const message = `${members.length - failures.length} of ${members.length} members have claimed their destination. Repeat the claim when the others run with backup.perNode. ${failures.join(" ")}`;
  throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message);
}
