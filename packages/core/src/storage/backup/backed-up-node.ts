import { resolveRaftNodeOptions } from "@octopii/raft/internal";
import type { RaftMember } from "@octopii/raft-server/internal";
import { readIdentity } from "@octopii/raft-server/internal";
import type { Timekeeper } from "../../cluster/time/timekeeper.js";
import type { ConnectedPeers } from "../../network/lane-routes.js";
import { decodeEnvelope, encodeNonce } from "../../protocol/envelope.js";
import type { BackupReport } from "../../types/backup.js";
import type { BackedUpNode } from "../../types/backup-extension.js";
import type { StorageContext } from "../directory/recover-cluster.js";
import type { FileKeeper } from "../files/file-keeper.js";
import { expectSpaceForFile } from "../space/expect-space.js";
import {
  openOldestSnapshot,
  openSnapshotBackup,
  type SnapshotParts,
  type SnapshotSettings,
  takeSnapshot,
  waitForConfirmation,
} from "./snapshot-backup.js";

export type BackupSettings = SnapshotSettings & StorageContext & Pick<BackedUpNode, "dependencies">;
export interface BackupParts extends SnapshotParts {
  readonly bootstrap: RaftMember["bootstrap"];
  readonly wal: RaftMember["wal"];
  readonly timekeeper: Timekeeper;
  readonly peers: ConnectedPeers;
  readonly backup: BackupReport;
  readonly files: FileKeeper;
}

/** Runs the steps of a continuous backup that precede the opening of the data directory. */
export async function prepareBackup(context: BackupSettings, signal: AbortSignal): Promise<void> {
  const { config, dependencies } = context;
  const { backup, directory } = config;
  await backup?.prepare(dependencies, signal);
  // A new cluster must not start over an existing backup, which `ClusterCreation` checks once the
  // directory is open. A single node on port 0 cannot be dialed by any member, so with an empty
  // directory it is certain to create a cluster. Check its backup now: the start then fails while
  // the directory is still empty, as a restore requires.
  const isAlone =
    config.members.length === 1 && !config.join && config.listenAddress.endsWith(":0");
  if (!isAlone) return;
  // Ignore an unreadable file here, because opening the directory reports it later.
  const identity = await readIdentity(dependencies.fileSystem, directory).catch(() => "corrupt");
  if (identity === null) await backup?.expectNoHistory(dependencies, signal);
}

/** Returns the view that a continuous backup has of a started node. */
export function createBackedUpNode(context: BackupSettings, running: BackupParts): BackedUpNode {
  const { config, dependencies } = context;
  const { group, backup, bootstrap, timekeeper, wal } = running;
  const { maxCatchUpBytes } = resolveRaftNodeOptions(config.raft);
  let retainedIndex: number | undefined;
  return {
    id: config.id,
    cluster: config.cluster,
    dependencies,
    get clusterId() {
      return bootstrap.clusterId;
    },
    get isStopped() {
      return group.raft.stoppedBy !== null;
    },
    get isApplying() {
      return group.stateMachine.halt === null && group.stateMachine.damage.description === null;
    },
    report: backup,
    nonces: group.stateMachine.nonces,
    proposeNonce: (entry, signal) => group.raft.propose(encodeNonce(entry), { signal }),
    readIndex: (signal) => group.raft.readIndex({ signal }),
    status: () => group.raft.status(),
    isConnected: (member) => running.peers.connectionTo(member) !== null,
    getClusterTime: () => timekeeper.now(),
    getClusterVersion: (index) => group.addressBook.version.getAt(index),
    readEntries: (from, to) => group.history.read(from, to),
    retainLog(index) {
      if (retainedIndex === undefined)
        running.files.retain(() => retainedIndex ?? 0, { yieldsToSpace: true });
      retainedIndex = index;
      // Stop at `maxCatchUpBytes`, because a gap in the backup is better than a full disk.
      group.raft.retainLog(wal.status().liveBytes < maxCatchUpBytes ? index : Infinity);
    },
    files: group.stateMachine.files,
    decodeFileEntry({ index, kind, data }) {
      if (kind !== "command") return null;
      const envelope = decodeEnvelope(data, group.addressBook.version.getAt(index));
      return envelope.kind === "file" ? envelope.entry : null;
    },
    readFile: (file, signal) => running.files.read(file, { signal }),
    expectConsistentLog: () => group.expectConsistentLog(),
    expectMajorityState: () => group.expectMajorityState(),
    takeSnapshot: (signal) => takeSnapshot(context, running, signal),
    openSnapshot: (moment) => openSnapshotBackup(context, running, moment),
    openOldestSnapshot: (time) => openOldestSnapshot(context, running, time),
    waitForConfirmation: (index, signal) =>
      waitForConfirmation(context, running, { index }, signal),
    expectSpace: (directory, bytes) => expectSpaceForFile(context, directory, bytes),
    setAlarm(message) {
      if (message === null) group.alarms.clear("backupLate");
      else group.alarms.raise({ type: "backupLate", message });
    },
  };
}
