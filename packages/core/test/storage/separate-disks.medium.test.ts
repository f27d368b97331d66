import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore } from "../../src/index.ts";

const fail = (code: string) => Promise.reject(Object.assign(new Error(code), { code }));
const isSegment = (path: string) => /^\/data\/log\/.*\.wal$/.test(path);

/** Starts a cluster in which no file can be renamed out of node 1's log, and damages that log. */
async function damageLog() {
  const faults = { isFull: false };
  const cluster = withWrites(
    createCluster(keyValueStore, {
      options: { tuning: { logSegmentBytes: 16_384 } },
      dependencies(id) {
        const own = cluster.getProcess(id).fileSystem;
        const { rename, open } = own;
        own.rename = (from, to) =>
          isSegment(from) && !to.startsWith("/data/log/")
            ? fail("EXDEV")
            : rename.call(own, from, to);
        own.open = async (path, options) => {
          const file = await open.call(own, path, options);
          if (faults.isFull && path.endsWith("/copying")) file.write = () => fail("ENOSPC");
          return file;
        };
        return {};
      },
    }),
  );
  await cluster.start();
  await cluster.write(10);
  await cluster.waitForApplied();
  cluster.crash(1);
  cluster.tamper(1, (image) => {
    for (const [path, file] of image) if (isSegment(path)) image.set(path, file.with(20, 0xee));
  });
  const before = cluster.image(1);
  const segments = [...before.keys()].filter(isSegment);
  const expectQuarantined = () => {
    const after = cluster.image(1);
    expect(segments).not.toEqual([]);
    for (const path of segments)
      expect(after.get(path.replace("/log/", "/quarantine/1/log/"))).toEqual(before.get(path));
    expect(after.has("/data/quarantine/copying")).toBe(false);
  };
  return { cluster, faults, before, expectQuarantined };
}

describe("a log on a disk of its own", () => {
  it("is quarantined whole and repaired, after a crash at any step", async () => {
    const { cluster, before, expectQuarantined } = await damageLog();
    const { disk } = cluster.getProcess(1);
    cluster.crash(2, 3);
    for (let step = 1, hasStarted = false; !hasStarted; step++) {
      disk.restore(before);
      let operations = 0;
      disk.faults.hook = (operation) => {
        if (["write", "sync", "rename", "remove"].includes(operation)) operations++;
        return null;
      };
      void cluster
        .create(1)
        .start()
        .then(() => (hasStarted = true), String);
      await cluster.world.runUntil(() => hasStarted || operations >= step);
      cluster.crash(1);
      await cluster.start(1);
      expectQuarantined();
      cluster.crash(1);
    }
    await cluster.start();
    await cluster.waitForApplied();
    await cluster.expectAllWrites(1);
  });

  it("stays in place while the other disk has no room for it", async () => {
    const { cluster, faults, expectQuarantined } = await damageLog();
    faults.isFull = true;
    await expect(cluster.start(1)).rejects.toMatchObject({
      code: "OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE",
      message: expect.stringMatching(/\(\d+ bytes\).*ENOSPC.*Make room/),
    });
    faults.isFull = false;
    await cluster.start(1);
    expectQuarantined();
  });
});

it.each(["/data/log", "/data/snapshots"])("raises diskLow for the disk of %s", async (folder) => {
  const cluster = createCluster(keyValueStore, { size: 1 });
  await cluster.start();
  const node = await cluster.elect();
  cluster.getProcess(1).fileSystem.getSpace = async (path) => ({
    totalBytes: 2 ** 40,
    freeBytes: path === folder ? 2 ** 20 : 2 ** 39,
  });
  await cluster.world.runFor(1_100);
  expect(node.status().disk?.freeBytes).toBe(2 ** 20);
  await expect(cluster.run(keyValueClient(node).put("a", Uint8Array.of(1)))).rejects.toMatchObject({
    code: "OCTOPII_NO_SPACE",
    message: expect.stringContaining(`in ${folder} than`),
  });
});

it("keeps the text of diskLow while the free space of one disk varies", async () => {
  const cluster = createCluster(keyValueStore, { size: 1 });
  await cluster.start();
  const node = await cluster.elect();
  let calls = 0;
  cluster.getProcess(1).fileSystem.getSpace = async () => ({
    totalBytes: 2 ** 40,
    freeBytes: 2 ** 20 + (calls++ % 5),
  });
  const messages = new Set<string | undefined>();
  for (let round = 0; round < 6; round++) {
    await cluster.world.runFor(1_100);
    messages.add(node.status().alarms.find(({ type }) => type === "diskLow")?.message);
  }
  expect([...messages]).toEqual([expect.stringContaining("disk space than minFreeBytes")]);
});
