import { describe, expect, it } from "vitest";
import { createCluster } from "../../../../tools/suite/simulated-cluster.js";
import { keyValueClient, keyValueStore, type NodeOptions, verifyBackup } from "../../src/index.js";
import { withWrites } from "../support/writes.js";

const dataBytes = 400_000;
const minFreeBytes = 2_000_000;
const backup = { directory: "/backups", intervalMs: 2_000, keep: 10 };
const failure = "1 error Scheduled backup failed";

async function start(options: Partial<NodeOptions> = {}) {
  const members = [{ id: 1, address: "n1:7000" }];
  const cluster = withWrites(
    createCluster(keyValueStore, { options: { members, minFreeBytes, ...options } }),
  );
  const { world, run } = cluster;
  await cluster.start(1);
  await run(keyValueClient(await cluster.elect()).put("large", new Uint8Array(dataBytes)));
  const getHost = () => world.process("n1");
  const leaveFree = async (bytes: number): Promise<void> => {
    const { fileSystem, disk } = getHost();
    const { totalBytes = 0, freeBytes = 0 } = {
      ...(await run(Promise.resolve(fileSystem.getSpace?.("/")))),
    };
    disk.configure({ capacityBytes: totalBytes - freeBytes + bytes });
  };
  const list = () => run(getHost().fileSystem.readDirectory(backup.directory));
  const awaitBackups = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const before = cluster.node(1).status().lastBackupAt;
      await world.runFor(backup.intervalMs + 10);
      expect(cluster.node(1).status().lastBackupAt).not.toBe(before);
    }
  };
  // Keep the checks halfway between two backups.
  await world.runFor(backup.intervalMs / 2);
  return { cluster, world, run, getHost, leaveFree, list, awaitBackups };
}

describe("a backup on a low data volume", () => {
  it("takes no snapshot that would nearly fill it, but streams one that fits", async () => {
    const { cluster, run, leaveFree } = await start({ minFreeBytes: 200_000 });
    const node = cluster.node(1);
    await leaveFree(dataBytes + 150_000);
    await expect(run(node.backup(new WritableStream()))).rejects.toMatchObject({
      code: "OCTOPII_CORE_BACKUP_FAILED",
      message: expect.stringContaining("free bytes in /data"),
    });
    expect(node.status().snapshotIndex).toBe(0);
    await leaveFree(dataBytes * 2);
    await run(node.backup(new WritableStream()));
    await leaveFree(150_000);
    await run(node.backup(new WritableStream()));
  });

  it("writes no file that would leave less than minFreeBytes", async () => {
    const { cluster, run, leaveFree, getHost } = await start();
    await leaveFree(minFreeBytes + dataBytes * 1.5);
    await expect(run(cluster.node(1).backup("/a.backup"))).rejects.toThrow(/needs \d+ free bytes/);
    expect(await run(getHost().fileSystem.readDirectory("/"))).toEqual(["data"]);
  });
});

describe("scheduled backups on a full volume", () => {
  it("replace the oldest file, and keep those of other clusters and nodes", async () => {
    const { cluster, leaveFree, list, awaitBackups } = await start({ backup });
    await awaitBackups(3);
    const foreign = ["test.1.1-1.backup", `test.2.1-${cluster.node(1).clusterId}.backup`];
    cluster.crash(1);
    cluster.tamper(1, (image) => {
      for (const name of foreign) image.set(`/backups/${name}`, new Uint8Array(dataBytes));
    });
    await cluster.start(1);
    await awaitBackups(1);
    const before = await list();
    await leaveFree(minFreeBytes + dataBytes / 2);
    await awaitBackups(before.length);
    const after = await list();
    expect(after).toHaveLength(before.length);
    expect(after.filter((name) => before.includes(name))).toEqual(foreign);
    expect(cluster.logs).toContain("1 warn Deleted a backup early to free space");
    expect(cluster.logs).not.toContain(failure);
  });

  it("replace the oldest file after ENOSPC if the free space is unknown", async () => {
    const { getHost, leaveFree, list, awaitBackups } = await start({ backup });
    await awaitBackups(3);
    const before = await list();
    await leaveFree(dataBytes / 2);
    getHost().fileSystem.getSpace = async () => ({ totalBytes: 0, freeBytes: 0 });
    await awaitBackups(1);
    expect(await list()).toEqual([...before.slice(1), expect.anything()]);
  });

  it("delete nothing if only the last file would make enough room", async () => {
    const { cluster, world, leaveFree, list, awaitBackups } = await start({ backup });
    await awaitBackups(2);
    const before = await list();
    // Take back the space that the node frees by compacting its log.
    for (let ms = 0; ms < backup.intervalMs * 2; ms += 100) {
      await leaveFree(minFreeBytes - dataBytes * (before.length - 1.5));
      await world.runFor(100);
    }
    expect(cluster.logs).toContain(failure);
    expect(await list()).toEqual(before);
  });

  it("keep the last valid file if the newer ones are corrupt", async () => {
    const { cluster, run, getHost, leaveFree, list, awaitBackups } = await start({ backup });
    await awaitBackups(2);
    const [valid, ...newer] = await list();
    cluster.crash(1);
    cluster.tamper(1, (image) => {
      for (const name of newer) image.set(`/backups/${name}`, new Uint8Array(dataBytes * 2));
    });
    await cluster.start(1);
    await leaveFree(minFreeBytes + dataBytes / 2);
    await awaitBackups(1);
    expect(cluster.logs).toContain("1 warn Deleted a backup early to free space");
    await run(verifyBackup(`/backups/${valid}`, getHost()));
  });
});

it.each(["snapshot", "file"])(
  "cancels a scheduled backup quietly if the node closes while it writes the %s",
  async (phase) => {
    const { cluster, world, run, getHost } = await start({ backup });
    const node = cluster.node(1);
    await cluster.write(1);
    const { fileSystem } = getHost();
    const open = fileSystem.open.bind(fileSystem);
    let closing: Promise<void> | undefined;
    fileSystem.open = (path, options) => {
      const isSnapshot = path.includes("/snapshots/");
      const isWrite = options?.mode === "create";
      if (isSnapshot && isWrite === (phase === "snapshot")) closing ??= node.close();
      return open(path, options);
    };
    await world.runUntil(() => closing !== undefined);
    await run(Promise.resolve(closing));
    expect(cluster.logs).toEqual([]);
    for (const directory of [backup.directory, "/data/snapshots"])
      expect((await run(fileSystem.readDirectory(directory))).join()).not.toContain(".tmp");
  },
);
