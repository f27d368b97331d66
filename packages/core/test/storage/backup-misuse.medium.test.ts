import { Writable } from "node:stream";
import { concatBytes } from "@octopii/common";
import { emptyConfiguration } from "@octopii/raft";
import { encodeSnapshotFile } from "@octopii/raft-server/internal";
import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { createClient, keyValueStore, restoreBackup } from "../../src/index.ts";
import { encodeManifest } from "../../src/storage/backup/backup-format.ts";
import { adminIdentity, createTestNode } from "../support/nodes.ts";

async function start(cluster = withWrites(createCluster(keyValueStore))) {
  const { world, run } = cluster;
  await cluster.start(1, 2, 3);
  await cluster.write(1);
  return { cluster, world, run };
}

const restoreOptions = { id: 1, cluster: "test", directory: "/new", members: members.slice(0, 1) };

it.each([
  [{ members }, "has the members 1,2,3"],
  [{ members, join: "n2:7000" }, "joins an existing cluster"],
])("does not start a restored node with other members (%#)", async (options, found) => {
  const { cluster, world, run } = await start();
  await run(cluster.node(1).backup("/a.backup"));
  await run(restoreBackup("/a.backup", restoreOptions, world.process("n1")));
  const startNode = async (changes: object) => {
    cluster.crash(1, 2, 3);
    await cluster.startNode(1, { options: { ...restoreOptions, ...changes } });
  };
  await expect(startNode(options)).rejects.toMatchObject({
    code: "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH",
    message: expect.stringContaining(`restored with the members 1, but the node ${found}`),
  });
  await startNode({});
  await cluster.expectAllWrites(1);
});

it.each([
  [{ id: 1, members, join: true }, "remove the join option"],
  [{ discovery: { name: "db:7000", size: 3, hostname: "db-3" } }, "with an empty directory"],
])("says how to restore a cluster with a node that joined it (%#)", async (identity, remedy) => {
  const { world, run } = createCluster(keyValueStore);
  const options = { cluster: "test", directory: "/new", ...identity };
  await expect(run(restoreBackup("/a.backup", options, world.process("n1")))).rejects.toThrow(
    remedy,
  );
});

it("does not start after a failed restore, until another one succeeds", async () => {
  const { cluster, world, run } = await start();
  await run(cluster.node(1).backup("/a.backup"));
  const restore = (path: string) => run(restoreBackup(path, restoreOptions, world.process("n1")));
  await expect(restore("/missing.backup")).rejects.toMatchObject({
    code: "OCTOPII_CORE_BACKUP_INVALID",
  });
  cluster.crash(1, 2, 3);
  await expect(cluster.startNode(1, { options: restoreOptions })).rejects.toThrow(
    "has not finished",
  );
  await restore("/a.backup");
  cluster.crash(1);
  await cluster.startNode(1, { options: restoreOptions });
  await cluster.expectAllWrites(1);
});

it("takes no backup from a replica that differs from the majority", async () => {
  const diverging = withWrites(
    createCluster(keyValueStore, {
      options: { requestTimeoutMs: 1_000 },
      dependencies: (id) => ({
        stateMachine: { ...keyValueStore(), digest: () => String(id === 1) },
      }),
    }),
  );
  const { cluster, world, run } = await start(diverging);
  await world.runFor(3_000);
  await expect(run(cluster.node(1).backup("/a.backup"))).rejects.toThrow("Back up another node");
  const { transport, clock, scheduler, random, fileSystem } = world.process("c", adminIdentity);
  const addresses = members.map(({ address }) => address);
  const client = createClient({ addresses }, { transport, clock, scheduler, random, fileSystem });
  const { index } = await run(client.backup("/a.backup"));
  expect(index).toBeGreaterThan(0);
  expect(cluster.node(1).status().snapshotIndex).toBe(1);
});

it.each([
  ["before its alarm", (id: number) => String(id === 1), "Back up another node"],
  ["without a majority", String, "no majority of the voters confirmed its state"],
])("takes no backup from a diverged replica %s", async (_name, getDigest, message) => {
  let hasDiverged = false;
  const dependencies = (id: number) => ({
    stateMachine: { ...keyValueStore(), digest: () => (hasDiverged ? getDigest(id) : "") },
  });
  const diverging = withWrites(
    createCluster(keyValueStore, { options: { tickMs: 50 }, dependencies }),
  );
  const { cluster, world, run } = await start(diverging);
  await world.runFor(2_000);
  hasDiverged = true;
  await cluster.write(1);
  expect(cluster.node(1).status().alarms).toEqual([]);
  const startedAt = world.now();
  const sent: unknown[] = [];
  const backup = cluster.node(1).backup("/a.backup", { onProgress: (one) => sent.push(one) });
  await expect(run(backup)).rejects.toThrow(message);
  expect(world.now() - startedAt).toBeLessThan(5_500);
  expect(sent).toEqual([]);
  expect(await run(world.process("n1").fileSystem.readDirectory("/"))).not.toContain("a.backup");
});

it.each([
  [{ cluster: "\u001b[2J" }, 1, "manifest is invalid"],
  [{ stateMachine: 7 }, 1, "manifest is invalid"],
  [{ createdAt: 1e16 }, 1, "manifest is invalid"],
  [{}, Number.MAX_SAFE_INTEGER, "out of range"],
])("rejects valid checksums around %j at index %i", async (changes, index, problem) => {
  const manifest = { cluster: "test", stateMachine: null, createdAt: 0, ...changes };
  const metadata = { index, term: 1, configuration: { ...emptyConfiguration, voters: [1] } };
  async function* readData() {
    yield new Uint8Array(8);
  }
  const source = encodeSnapshotFile(metadata, encodeManifest(manifest as never), readData());
  const chunks: Uint8Array[] = [];
  for await (const chunk of source) chunks.push(chunk);
  const world = createSimulation({ seed: 1 });
  world.process("h").crash();
  world.process("h").disk.restore(new Map([["/a.backup", concatBytes(chunks)]]));
  const host = world.process("h").restart();
  await expect(
    world.runUntilSettled(restoreBackup("/a.backup", restoreOptions, host)),
  ).rejects.toMatchObject({
    code: "OCTOPII_CORE_BACKUP_INVALID",
    message: expect.stringContaining(problem),
  });
  expect(await world.runUntilSettled(host.fileSystem.readDirectory("/new"))).toEqual(["node.json"]);
});

it("does not replace /dev/stdout when it is redirected to a file", async () => {
  const { cluster, run } = await start();
  cluster.crash(1);
  cluster.tamper(1, (image) => image.set("/dev/stdout", new Uint8Array(0)));
  await cluster.start(1);
  await expect(run(cluster.node(1).backup("/dev/stdout"))).rejects.toThrow("not a regular file");
});

it("does not restore into a directory that was filled while it read the backup", async () => {
  const { cluster, world, run } = await start();
  await run(cluster.node(1).backup("/old.backup"));
  await cluster.write(1);
  await run(cluster.node(1).backup("/new.backup"));
  cluster.crash(1, 2, 3);
  const host = world.process("n1").restart();
  const { fileSystem } = host;
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = async (path, options) => {
    if (path === "/old.backup") await restoreBackup("/new.backup", restoreOptions, host);
    return open(path, options);
  };
  await expect(run(restoreBackup("/old.backup", restoreOptions, host))).rejects.toThrow(
    "it is not empty",
  );
  await cluster.startNode(1, { options: restoreOptions });
  await cluster.expectAllWrites(1);
});

it("creates another cluster ID each time a copy of a restored directory starts", async () => {
  const { cluster, world, run } = await start();
  await run(cluster.node(1).backup("/a.backup"));
  await run(restoreBackup("/a.backup", restoreOptions, world.process("n1")));
  cluster.crash(1, 2, 3);
  const copy = cluster.image(1);
  const startCopy = async (): Promise<number> => {
    world.process("n1").crash();
    world.process("n1").disk.restore(copy);
    const host = world.process("n1").restart();
    const node = createTestNode(host, 1, keyValueStore(), [], restoreOptions);
    await run(node.start());
    await world.runUntil(() => node.isLeader);
    return node.clusterId;
  };
  expect(await startCopy()).not.toBe(await startCopy());
});

it("refuses a stream that has ended, is locked or has received a backup", async () => {
  const { cluster, run } = await start();
  const node = cluster.node(1);
  const createSink = () => new Writable({ write: (_chunk, _encoding, done) => done() });
  const refusal = { code: "OCTOPII_INVALID_ARGUMENT" };
  const locked = new WritableStream();
  locked.getWriter();
  for (const used of [createSink().end(), locked])
    await expect(node.backup(used)).rejects.toMatchObject(refusal);
  for (const sink of [createSink(), new WritableStream()]) {
    const first = node.backup(sink);
    await expect(node.backup(sink)).rejects.toMatchObject(refusal);
    await run(first);
    await expect(node.backup(sink)).rejects.toMatchObject(refusal);
  }
});

it("aborts a backup to a web stream that has stalled", async () => {
  const { cluster, run } = await start();
  const abort = new AbortController();
  const stalled = new WritableStream({
    write: () => new Promise(() => queueMicrotask(() => abort.abort(new Error("enough")))),
  });
  const backup = cluster.node(1).backup(stalled, { signal: abort.signal });
  await expect(run(backup)).rejects.toThrow("enough");
});

it("does not close a slow web stream as complete when its backup is aborted", async () => {
  const { cluster, world, run } = await start();
  const abort = new AbortController();
  const { readable, writable } = new TransformStream();
  const backup = cluster.node(1).backup(writable, { signal: abort.signal });
  await world.runFor(2_000);
  abort.abort(new Error("enough"));
  await expect(run(backup)).rejects.toThrow("enough");
  await world.runFor(100);
  await expect(run(new Response(readable).arrayBuffer())).rejects.toThrow();
});
