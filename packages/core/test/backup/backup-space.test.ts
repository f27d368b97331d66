import { describe, expect, it } from "vitest";
import { createCluster } from "../../../../tools/suite/simulated-cluster.js";
import { withWrites } from "../../../../tools/suite/writes.js";
import { keyValueClient, keyValueStore, type NodeOptions } from "../../src/index.js";

const dataBytes = 400_000;
const minFreeBytes = 2_000_000;

async function start(options: Partial<NodeOptions> = {}) {
  const members = [{ id: 1, address: "n1:7000" }];
  const cluster = withWrites(
    createCluster(keyValueStore, {
      options: { members, minFreeBytes, ...options },
      // The streams of Node.js need `process.nextTick`, which only a real turn runs.
      simulation: { microtasks: "portable" },
    }),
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
  await world.runFor(1_000);
  return { cluster, world, run, getHost, leaveFree };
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
