import type { Entry, Index, ResumePoint, SnapshotStorage } from "@octopii/raft";
import { mismatchError } from "../errors.ts";
import { memberGroup } from "../storage/member-group.ts";
import type { LoadObserver } from "../storage/wal-log-storage.ts";

/**
 * Checks that a state machine which keeps its state in its own files still matches the log. A
 * quarantine or a forced recovery changes the log, but only the application can reset those files.
 */
export function createResumeCheck(
  directory: string,
  snapshots: SnapshotStorage,
): { observer: LoadObserver; check(point: ResumePoint): void } {
  let lastIndex: Index = 0;
  let snapshotIndex: Index = 0;
  /** The entry of the last forced recovery. Only the first entry is another bootstrap entry. */
  let recovery: Pick<Entry, "index" | "term"> | null = null;
  return {
    observer: {
      onEntry({ kind, index, term }) {
        if (kind === "bootstrap" && index > 1) recovery = { index, term };
      },
      async onLoaded(stored) {
        lastIndex = stored.lastIndex;
        snapshotIndex = (await snapshots.list(memberGroup)).at(-1)?.index ?? 0;
      },
    },
    check(point) {
      // The leader may repair an empty log from its first entry, and the state machine would then
      // apply those commands twice.
      if (lastIndex === 0 && point.index > 0)
        throw mismatchError(
          `The state machine has applied entry ${point.index}, but the log in ${directory} is new or was quarantined. Check the path. To have the leader repair this node, move the state machine's files away and start it again.`,
        );
      // A forced recovery reuses the indexes of lost entries. A state that has passed its index
      // without applying its entry contains lost commands, which no other replica would get.
      if (recovery === null || recovery.index <= snapshotIndex || point.index < recovery.index)
        return;
      const { index, term } = recovery;
      if (point.membershipEntries.some((one) => one.index === index && one.term === term)) return;
      throw mismatchError(
        `The state machine has applied entry ${point.index}, but a forced recovery of ${directory} kept only the entries before ${index}. Move the state machine's files away, and start again to rebuild them. They may hold the only copy of the later writes.`,
      );
    },
  };
}
