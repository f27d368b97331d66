import { describe, expect, it } from "vitest";
import type { SnapshotStorage } from "../../src/index.ts";
import { catchError, Group } from "./group.ts";

const never = (): Promise<never> => new Promise(() => undefined);

/** Wraps a storage so that the given method hangs for the first snapshot. */
function hangingOnce(
  storage: SnapshotStorage,
  what: "create" | "write" | "commit",
): SnapshotStorage {
  let hasHung = false;
  return {
    list: (group) => storage.list(group),
    read: (group, index) => storage.read(group, index),
    removeBelow: (group, index) => storage.removeBelow(group, index),
    create: async (group, metadata) => {
      if (hasHung) return storage.create(group, metadata);
      hasHung = true;
      if (what === "create") return never();
      const writer = await storage.create(group, metadata);
      return {
        write: (chunk) => writer.write(chunk),
        commit: () => writer.commit(),
        abort: () => writer.abort(),
        [what]: never,
      };
    },
  };
}

const calls = ["create", "write", "commit"] as const;

describe.each(calls)("a snapshot storage whose %s hangs once", (what) => {
  it("aborts after snapshotStallMs without progress, and takes the next snapshot", async () => {
    const group = await Group.open({
      voters: [1],
      options: { snapshotStallMs: 100, snapshotSyncMs: 100 },
      dependencies: (_, { snapshots }) => ({
        snapshots: hangingOnce(snapshots as SnapshotStorage, what),
      }),
    });
    const leader = await group.elect(1);
    await group.write(leader, 5);
    const first = await group.waitFor(catchError(leader.node.snapshot({ timeoutMs: 500 })));
    expect(first).toMatchObject({ code: "OCTOPII_RAFT_SNAPSHOT_FAILED" });
    expect(await group.waitFor(leader.node.snapshot({ timeoutMs: 500 }))).toMatchObject({
      index: expect.any(Number),
    });
    await group.close();
  });

  it("does not prevent a follower from receiving the next snapshot", async () => {
    const group = await Group.open({
      options: { snapshotStallMs: 100, snapshotSyncMs: 100, trailingEntries: 1 },
      dependencies: (id, { snapshots }) =>
        id === 3 ? { snapshots: hangingOnce(snapshots as SnapshotStorage, what) } : {},
    });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    await group.write(leader, 20);
    await group.waitFor(leader.node.snapshot());
    await group.write(leader, 5);
    group.hub.heal();
    await group.until(
      () => group.member(3).node.status().appliedIndex === leader.node.status().appliedIndex,
      3_000,
    );
    await group.close();
  });

  it("does not prevent the node from closing", async () => {
    const group = await Group.open({
      voters: [1],
      options: { snapshotStallMs: 100, snapshotSyncMs: 100 },
      dependencies: (_, { snapshots }) => ({
        snapshots: hangingOnce(snapshots as SnapshotStorage, what),
      }),
    });
    const leader = await group.elect(1);
    await group.write(leader, 5);
    void catchError(leader.node.snapshot({ timeoutMs: 5_000 }));
    await group.advance(5);
    await group.waitFor(leader.node.close(), 1_000);
    expect(leader.node.stoppedBy).toBeNull();
  });
});

it("waits on close for a snapshot that is being created, then aborts it", async () => {
  let create = (): void => undefined;
  let isAborted = false;
  const slow = (storage: SnapshotStorage): SnapshotStorage => ({
    list: (group) => storage.list(group),
    read: (group, index) => storage.read(group, index),
    removeBelow: (group, index) => storage.removeBelow(group, index),
    create: async (group, metadata) => {
      await new Promise<void>((resolve) => {
        create = resolve;
      });
      const writer = await storage.create(group, metadata);
      const abort = async (): Promise<void> => {
        await writer.abort();
        isAborted = true;
      };
      return { write: (chunk) => writer.write(chunk), commit: () => writer.commit(), abort };
    },
  });
  const group = await Group.open({
    voters: [1],
    dependencies: (_, { snapshots }) => ({ snapshots: slow(snapshots as SnapshotStorage) }),
  });
  const leader = await group.elect(1);
  await group.write(leader, 5);
  void catchError(leader.node.snapshot());
  await group.advance(5);
  let isClosed = false;
  const closing = leader.node.close().then(() => {
    isClosed = true;
  });
  await group.advance(5);
  expect(isClosed).toBe(false);
  create();
  await group.waitFor(closing);
  expect(isAborted).toBe(true);
});
