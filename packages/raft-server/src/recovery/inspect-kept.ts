import type { Entry, Index, LogStorage, SnapshotStorage } from "@octopii/raft";
import type { DirectoryOwner } from "../directory/storage-context.ts";
import { memberGroup } from "../storage/member-group.ts";

/** Passes the newest snapshot, and the entries from there to `lastIndex`, to the owner's hook. */
export async function inspectKept(
  owner: DirectoryOwner | undefined,
  { storage, snapshots }: { storage: LogStorage; snapshots: SnapshotStorage },
  lastIndex: Index,
): Promise<void> {
  if (owner?.inspectKept === undefined) return;
  const base = (await snapshots.list(memberGroup)).findLast(({ index }) => index <= lastIndex);
  async function* readEntries(): AsyncGenerator<Entry> {
    for (let next = (base?.index ?? 0) + 1; next <= lastIndex;) {
      const entries = await storage.read(memberGroup, next, lastIndex, 1024 * 1024);
      if (entries.length === 0) return;
      yield* entries;
      next += entries.length;
    }
  }
  await owner.inspectKept(base ? snapshots.read(memberGroup, base.index) : null, readEntries());
}
