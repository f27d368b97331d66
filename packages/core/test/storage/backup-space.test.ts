import {
  asClient,
  createCluster,
  defaultTiming,
  getSystem,
} from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type NodeOptions } from "../../src/index.ts";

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

describe("the snapshot of a backup", () => {
  const startSlowly = async () => {
    const started = await start({ trailingEntries: 0, snapshotBytesPerSecond: dataBytes });
    const { cluster, run, getHost } = started;
    const snapshotIndex = await run(cluster.node(1).snapshot());
    const listFiles = () => run(getHost().fileSystem.readDirectory("/data/snapshots"));
    await cluster.write(2);
    return {
      ...started,
      node: cluster.node(1),
      snapshotIndex,
      listFiles,
      files: await listFiles(),
    };
  };

  it("compacts nothing, and is removed even if its caller has aborted", async () => {
    const { cluster, world, run, node, snapshotIndex, listFiles, files } = await startSlowly();
    const first = node.backup(new WritableStream());
    await world.runFor(100);
    await cluster.write(1);
    const { appliedIndex } = node.status();
    const [, second] = await run(Promise.all([first, node.backup(new WritableStream())]));
    expect(second.index).toBe(appliedIndex);
    const controller = new AbortController();
    const aborted = node.backup(new WritableStream(), { signal: controller.signal });
    await world.runFor(100);
    controller.abort();
    await expect(run(aborted)).rejects.toThrow();
    await world.runFor(2_000);
    expect(node.status().snapshotIndex).toBe(snapshotIndex);
    expect(await listFiles()).toEqual(files);
  });

  it("only delays the node's own snapshot", async () => {
    const { world, run, node } = await startSlowly();
    const backup = node.backup(new WritableStream());
    await world.runFor(100);
    const [{ index }] = await run(Promise.all([backup, node.snapshot()]));
    await world.runFor(100);
    expect(node.status().snapshotIndex).toBe(index);
  });

  it("is removed after a crash", async () => {
    const { cluster, world, node, getHost, listFiles, files } = await startSlowly();
    node.backup(new WritableStream()).catch(() => undefined);
    await world.runFor(500);
    expect(await listFiles()).toHaveLength(2);
    await cluster.run(getHost().fileSystem.syncDirectory("/data/snapshots"));
    cluster.crash(1);
    await cluster.start(1);
    expect(await listFiles()).toEqual(files);
  });
});

describe("a backup on a low data volume", () => {
  it("takes no snapshot that would nearly fill it, but streams one that fits", async () => {
    const { cluster, run, leaveFree } = await start({ minFreeBytes: 200_000 });
    const node = cluster.node(1);
    await leaveFree(dataBytes + 150_000);
    await expect(run(node.backup(new WritableStream()))).rejects.toMatchObject({
      code: "OCTOPII_CORE_BACKUP_FAILED",
      message: expect.stringContaining("free bytes in /data"),
    });
    expect(node.status().snapshotIndex).toBe(1);
    await leaveFree(dataBytes * 2);
    await run(node.backup(new WritableStream()));
    // The node's own snapshot needs no copy while it is current.
    await run(node.snapshot());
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

it("closes a node without waiting for a client's backup", async () => {
  const { cluster, world, run } = await start(defaultTiming);
  const node = cluster.node(1);
  // More than the stream's flow control lets the node send to a client that does not read.
  for (let key = 0; key < 10; key++)
    await run(keyValueClient(node).put(`${key}`, new Uint8Array(dataBytes)));
  const host = world.process("client", { identity: asClient("admin") });
  const client = createClient({ addresses: ["n1:7000"] }, getSystem(host));
  let writes = 0;
  const stalled = new WritableStream({ write: () => new Promise(() => void writes++) });
  client.backup(stalled).catch(() => undefined);
  await world.runFor(2_000);
  expect(writes).toBe(1);
  const startedAt = world.now();
  await run(node.close());
  expect(world.now() - startedAt).toBeLessThan(500);
});
