import { describe, expect, it } from "vitest";
import { createCluster } from "../../../../tools/suite/simulated-cluster.js";
import { keyValueClient, keyValueStore } from "../../src/index.js";
import { withWrites } from "../support/writes.js";

const directory = "/backups";
const intervalMs = 4_500;

/** Starts three nodes, and waits for the first scheduled backup of node 1. */
async function start(keep: number) {
  const digests = new Map<number, string>();
  const dependencies = (id: number) => ({
    stateMachine: { ...keyValueStore(), digest: () => digests.get(id) ?? "" },
  });
  const cluster = withWrites(
    createCluster(keyValueStore, { options: { tickMs: 50 }, dependencies }),
  );
  const { world, run } = cluster;
  const node = cluster.create(1, {
    options: { backup: { directory, intervalMs, keep }, minFreeBytes: 0 },
  });
  await run(node.start());
  await cluster.start(2, 3);
  await run(keyValueClient(await cluster.elect()).put("large", new Uint8Array(100_000)));
  const getHost = () => world.process("n1");
  const list = () => run(getHost().fileSystem.readDirectory(directory));
  const awaitBackup = async (): Promise<void> => {
    const before = cluster.node(1).status().lastBackupAt;
    await world.runUntil(() => cluster.node(1).status().lastBackupAt !== before);
    await world.runFor(200);
  };
  /** Leaves room for half a backup. The cluster must be idle since the last backup. */
  const fillVolume = (): void => {
    const { fileSystem } = getHost();
    let bytes = 0;
    for (const [path, file] of cluster.image(1))
      if (path.startsWith(directory)) bytes += file.length;
    fileSystem.getSpace = async (path) => {
      if (path !== directory) return { totalBytes: 2 ** 40, freeBytes: 2 ** 40 };
      let freeBytes = bytes + 50_000;
      for (const name of await fileSystem.readDirectory(directory))
        freeBytes -= (await fileSystem.stat(`${directory}/${name}`)).size;
      return { totalBytes: 2 ** 30, freeBytes };
    };
  };
  await awaitBackup();
  return { cluster, world, digests, getHost, list, awaitBackup, fillVolume };
}

describe("a replica that diverged", () => {
  it("keeps its good backup when it restarts and has no alarm yet", async () => {
    const { cluster, world, digests, list } = await start(1);
    const good = await list();
    cluster.crash(1);
    digests.set(1, "other");
    await world.runFor(intervalMs);
    await cluster.start(1);
    await world.runFor(3_000);
    expect(await list()).toEqual(good);
    expect(cluster.logs).toContain("1 error Scheduled backup failed");
  });

  it("keeps its good backup when the next one begins before the alarm", async () => {
    const { cluster, world, digests, list } = await start(1);
    const good = await list();
    const dueAt = (cluster.node(1).status().lastBackupAt ?? 0) + intervalMs;
    await world.runFor(dueAt - world.process("n1").clock.wallTime() - 100);
    digests.set(1, "other");
    await cluster.write(1);
    await world.runFor(3_000);
    expect(await list()).toEqual(good);
  });

  it.each([false, true])("deletes nothing until a majority agrees (full: %s)", async (isFull) => {
    const { cluster, world, digests, list, awaitBackup, fillVolume } = await start(isFull ? 9 : 2);
    await awaitBackup();
    await awaitBackup();
    const good = await list();
    digests.set(1, "one").set(2, "two");
    if (isFull) fillVolume();
    await world.runFor(3 * intervalMs);
    expect(await list()).toEqual(expect.arrayContaining(good));
    expect(cluster.logs.join("\n")).toContain("1 warn Keeping old backups");
    digests.set(2, "one");
    await awaitBackup();
    await awaitBackup();
    expect(await list()).not.toEqual(expect.arrayContaining(good));
  });
});

it("deletes old backups while writes continue", async () => {
  const { cluster, world, list } = await start(1);
  const [first] = await list();
  const firstAt = cluster.node(1).status().lastBackupAt;
  for (let i = 0; i < 400 && cluster.node(1).status().lastBackupAt === firstAt; i++) {
    await cluster.write(1);
    await world.runFor(30);
  }
  await world.runFor(100);
  expect(await list()).not.toContain(first);
});

it("keeps the latest backups after the clock is set back", async () => {
  const { getHost, list, awaitBackup } = await start(2);
  const { clock } = getHost();
  const wallTime = clock.wallTime.bind(clock);
  clock.wallTime = () => wallTime() + 1e9;
  await awaitBackup();
  const old = await list();
  clock.wallTime = wallTime;
  await awaitBackup();
  await awaitBackup();
  expect((await list()).filter((name) => old.includes(name))).toEqual([]);
});

it("does not delete the newest backup for space because a read of it failed", async () => {
  const { world, getHost, list, awaitBackup, fillVolume } = await start(9);
  await awaitBackup();
  await awaitBackup();
  const before = await list();
  const { fileSystem } = getHost();
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = (path, options) =>
    before.slice(1).some((name) => path.endsWith(name))
      ? Promise.reject(Object.assign(new Error("EIO"), { code: "EIO" }))
      : open(path, options);
  fillVolume();
  await world.runFor(intervalMs + 1_000);
  expect(await list()).toEqual(before);
});
