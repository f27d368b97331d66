import type { RaftGroup } from "../../replication/raft-group.js";
import type { Feature } from "../../types/feature.js";
import type { NodeConfig } from "../../types/node-options.js";

/**
 * Only the leader uploads, so a leader that lacks the option `backup` would end the backup without
 * an error. The replicated state records that the data has had a backup, and such a leader raises
 * `backupLate` until an operator clears that record. A restore and a recovery keep the record,
 * because the option is easily forgotten on new machines.
 */
export function watchMissingBackup({ id, backup }: NodeConfig, group: RaftGroup): Feature {
  const message = `Node ${id} leads without the option backup, but its data has had a continuous backup. Writes continue, but cannot be restored. Give the option or OCTOPII_BACKUP to every process that can run a node, and restart it. If this cluster needs no backup, run "octopii backup off".`;
  const runRound = (): void => {
    // With the option, the continuous backup raises and clears this alarm.
    if (backup !== null) return;
    const isMissing = group.raft.leaderId === id && group.stateMachine.nonces.ownerId !== 0;
    if (isMissing) group.alarms.raise({ type: "backupLate", message });
    else group.alarms.clear("backupLate");
  };
  return { runRound };
}
