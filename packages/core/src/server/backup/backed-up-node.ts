import { raftDefaults } from "@octopii/raft";
import { readIdentity } from "../../storage/directory/identity-file.js";
import type { BackedUpNode, BackupHost } from "../../types/backup-extension.js";
import { expectSpaceForFile } from "../disk/expect-space.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { restoreIfEmpty } from "./restore-if-empty.js";
import {
  openOldestSnapshot,
  openSnapshotBackup,
  takeSnapshot,
  waitForConfirmation,
} from "./snapshot-backup.js";

/** Returns the view that a continuous backup has of a node before its start. */
export function createBackupHost(context: NodeContext): BackupHost {
  const { config, dependencies } = context;
  return {
    id: config.id,
    cluster: config.cluster,
    memberCount: config.members.length,
    dependencies,
    async readClusterId() {
      // Opening the directory reports a file that cannot be read.
      const identity = await readIdentity(dependencies.fileSystem, config.directory).catch(
        () => null,
      );
      return identity === null || identity === "corrupt" ? 0 : identity.clusterId;
    },
    restoreIfEmpty: (write) => restoreIfEmpty(context, write),
  };
}

/** Returns the view that a continuous backup has of a started node. */
export function createBackedUpNode(context: NodeContext, running: RunningNode): BackedUpNode {
  const { config, dependencies } = context;
  const { group, backup, bootstrapper, timekeeper, wal } = running;
  const { maxCatchUpBytes = raftDefaults.maxCatchUpBytes } = config.raft;
  return {
    id: config.id,
    cluster: config.cluster,
    dependencies,
    get clusterId() {
      return bootstrapper.clusterId;
    },
    get isStopped() {
      return group.raft.stoppedBy !== null;
    },
    get isApplying() {
      return group.stateMachine.halt === null && group.stateMachine.damage.description === null;
    },
    get position() {
      return backup.position;
    },
    set position(position) {
      backup.position = position;
    },
    status: () => group.raft.status(),
    getClusterTime: () => timekeeper.now(),
    readEntries: (from, to) => group.history.read(from, to),
    // Beyond this size, a gap in the backup is better than a full disk.
    retainLog: (index) =>
      group.raft.retainLog(wal.status().liveBytes < maxCatchUpBytes ? index : Infinity),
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
    fail: (error) => group.raft.fail(error),
  };
}
