import { keyValueStore } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { decodeHead } from "../src/backup-head.ts";
import { type ContinuousBackupOptions, continuousBackup } from "../src/index.ts";
import { readBackups } from "./support/backups.ts";

/** Creates a cluster in a world of its own, whose time passes only while a test runs it. */
function create(
  destination: MemoryDestination,
  seed: number,
  size = 1,
  backup: Partial<ContinuousBackupOptions> = {},
) {
  const options = { tickMs: 100, trailingEntries: 0, backup: { destination, ...backup } };
  const cluster = withWrites(
    createCluster(keyValueStore, { seed, size, dependencies: { continuousBackup }, options }),
  );
  return {
    ...cluster,
    ...readBackups(cluster, destination),
    async write(count = 1): Promise<void> {
      await cluster.write(count);
      await cluster.world.runFor(5_000);
    },
    getAlarm: (node = cluster.leader()) => node.status().alarms[0]?.message,
    claim: () => cluster.run(cluster.leader().claimBackup()),
  };
}

async function startOwner(size = 1, backup: Partial<ContinuousBackupOptions> = {}) {
  const destination = new MemoryDestination();
  const owner = create(destination, 1, size, backup);
  await owner.start();
  await owner.write();
  const getHead = () => decodeHead(destination.objects.get("head") as Uint8Array);
  return { destination, owner, getHead };
}

describe("the owner of a backup", () => {
  it("is the first of two copies of a volume to upload", async () => {
    const { destination, owner } = await startOwner();
    const copy = create(destination, 2);
    copy.getProcess(1).disk.restore(owner.image(1));
    await copy.start();
    await copy.write();
    const rows = (await copy.replay()).rows;
    await owner.write(5);
    expect(owner.getAlarm()).toMatch(/copied or rolled back.*octopii backup claim/);
    expect(copy.getAlarm()).toBeUndefined();
    expect((await copy.replay()).rows).toEqual(rows);
    expect(await copy.list()).toHaveLength(1);
  });

  it("is not a copy that lacks one uploaded entry, however far its own log goes", async () => {
    const { destination, owner } = await startOwner();
    const copy = create(destination, 2);
    copy.getProcess(1).disk.restore(owner.image(1));
    await owner.write();
    const objects = new Map(destination.objects);
    await copy.start();
    await copy.write(10);
    await copy.run(copy.leader().snapshot());
    await copy.powerCycle([1]);
    await copy.write();
    expect(copy.getAlarm()).toContain("copied or rolled back");
    expect(destination.objects).toEqual(objects);
  });

  it("stays the owner through elections, snapshots and an outage", async () => {
    const { destination, owner } = await startOwner(3);
    destination.before = () => Promise.reject(new Error("down"));
    for (const _ of [1, 2, 3]) {
      await owner.write();
      for (const id of [1, 2, 3]) await owner.run(owner.node(id).snapshot());
      await owner.powerCycle([1, 2, 3]);
    }
    destination.before = () => undefined;
    await owner.write();
    await owner.world.runFor(10_000);
    expect(owner.getAlarm()).toBeUndefined();
    expect((await owner.replay()).rows).toEqual(owner.acknowledged);
  });

  it("renews the head while idle", async () => {
    const { owner, getHead } = await startOwner();
    await owner.world.runFor(60_000);
    expect(owner.leaderProcess().clock.wallTime() - getHead().completeAt).toBeLessThan(10_500);
  });

  it("uploads nothing to an unmounted share, keeps no log for it, and resumes", async () => {
    const { destination, owner } = await startOwner(3);
    const objects = new Map(destination.objects);
    destination.objects.clear();
    await owner.world.runFor(15_000);
    await owner.write();
    expect(destination.objects.size).toBe(0);
    for (const node of owner.nodes) {
      expect(owner.getAlarm(node)).toContain("Check that it is mounted");
      expect(owner.getAlarm(node)).toContain(`empty on node ${owner.leader().id}`);
      expect(node.status().lastBackupAt).toBeNull();
      const index = await owner.run(node.snapshot());
      await owner.world.runUntil(() => node.status().compactedIndex === index);
    }
    for (const [name, bytes] of objects) destination.objects.set(name, bytes);
    await owner.world.runFor(15_000);
    expect(owner.nodes.map((node) => owner.getAlarm(node))).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    expect((await owner.replay()).rows).toEqual(owner.acknowledged);
  });

  it("needs a claim to return to a destination after it has used another one", async () => {
    const { destination, owner } = await startOwner();
    const restartWith = async (next: MemoryDestination): Promise<void> => {
      owner.crash(1);
      await owner.startNode(1, { options: { backup: { destination: next } } });
      await owner.write();
    };
    const other = new MemoryDestination();
    await restartWith(other);
    await owner.claim();
    // The next leader continues that history, and forgets the nonces before its head's.
    await restartWith(other);
    await restartWith(destination);
    expect(owner.getAlarm()).toMatch(/has used another destination.*octopii backup claim/);
    await owner.claim();
    await owner.write();
    expect(owner.getAlarm()).toBeUndefined();
    expect((await owner.replay()).rows).toEqual(owner.acknowledged);
  });

  it("changes only by a claim, which leaves the old history alone", async () => {
    const { destination, owner, getHead } = await startOwner();
    const { history } = getHead();
    const other = create(destination, 2);
    await other.startNode(1, { options: { backup: undefined as never } });
    await other.write(3);
    const objects = new Map(destination.objects);
    other.crash(1);
    await other.startNode(1, { options: { backup: { destination, retentionMs: 2_000 } } });
    await other.write();
    expect(other.getAlarm()).toContain("belongs to another cluster");
    expect(destination.objects).toEqual(objects);

    await other.claim();
    expect((await other.replay()).rows).toEqual(other.acknowledged);
    await other.claim();
    await other.write();
    expect(other.getAlarm()).toBeUndefined();
    expect(getHead()).toMatchObject({ sequence: 2, parent: { history } });
    expect(destination.find(`${history}/`)).toEqual(
      [...objects.keys()].filter((name) => name.startsWith(`${history}/`)).sort(),
    );
    await owner.write();
    expect(owner.getAlarm()).toContain("belongs to another cluster");
  });

  it("names the cause of a failure in its first alarm", async () => {
    const { destination, owner } = await startOwner();
    destination.before = () => Promise.reject(new Error("503 Slow Down"));
    await owner.write();
    await owner.world.runUntil(() => owner.getAlarm() !== undefined);
    expect(owner.getAlarm()).toContain("503 Slow Down");
  });

  it("needs a claim after a damaged head was deleted", async () => {
    const { destination, owner, getHead } = await startOwner();
    destination.objects.get("head")?.fill(48, 30, 40);
    await owner.write();
    await owner.write();
    expect(owner.getAlarm()).toMatch(/Delete "head".*octopii backup claim/);
    destination.objects.delete("head");
    await owner.write();
    expect(owner.getAlarm()).toContain("objects but no head");
    await owner.claim();
    expect(getHead().sequence).toBe(2);
    expect((await owner.replay()).rows).toEqual(owner.acknowledged);
  });
});

describe("pruning", () => {
  it.each([-30, 30])(
    "deletes nothing early after a start with a clock off by %i days",
    async (days) => {
      const { destination, owner } = await startOwner(1, { retentionMs: 100_000 });
      for (const step of [days, -days]) {
        await owner.powerCycle([1]);
        owner.leaderProcess().stepWallClock(step * 86_400_000);
        await owner.powerCycle([1]);
        await owner.write();
        await owner.world.runFor(15_000);
      }
      expect(destination.find("/snapshots/").length).toBeGreaterThan(2);
      expect(destination.puts.filter((name) => !destination.objects.has(name))).toEqual([]);
    },
  );

  it.each([
    [true, expect.stringContaining("is up to date, but old objects remain: 403")],
    [false, undefined],
  ])("delays no upload to an append-only bucket with prune: %s", async (prune, alarm) => {
    const { destination, owner } = await startOwner(1, { retentionMs: 2_000, prune });
    destination.before = (operation) =>
      operation === "delete" ? Promise.reject(new Error("403")) : undefined;
    for (const _ of [1, 2, 3, 4, 5]) await owner.write();
    expect(owner.getAlarm()).toEqual(alarm);
    expect((await owner.replay()).rows).toEqual(owner.acknowledged);
  });
});
