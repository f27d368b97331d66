import type { EmbeddedNode } from "@octopii/core/internal";
import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it, vi } from "vitest";
import { FileIndex } from "../../src/execution/files/file-index.ts";
import { connect, missing, type StoreNode, type Table } from "../../src/index.ts";
import { countEntries, defineAlbum, forged, hourMs, notFound, type Row, tables } from "./album.ts";

const content = Buffer.from("a");
const getCore = (node: Pick<StoreNode, "cluster">) => node.cluster as EmbeddedNode;

it("spares an upload that a command stores between the scan and its deletes", async () => {
  const { run, world, leader } = await startCluster(defineAlbum(2_000));
  const [stored, unused] = await run(
    Promise.all([content, Buffer.from("b")].map((one) => leader().files.upload(one))),
  );
  using scan = vi.spyOn(FileIndex.prototype, "scan");
  await world.runUntil(() => scan.mock.calls.length > 0);
  await world.runFor(500);
  await run(leader().commands.set(["a", stored]));
  await world.runFor(10_000);
  expect(await run(leader().files.stat(unused as string))).toBeUndefined();
  expect(await run(leader().files.stat(stored as string))).toBeDefined();
});

it("spares an upload in an entry that commits after the executor's timeout", async () => {
  const cluster = await startCluster(defineAlbum(), { options: { requestTimeoutMs: 400 } });
  const { run, world, leader, nodes } = cluster;
  const node = leader();
  const ref = await run(node.files.upload(content));
  await cluster.stepClocks(2 * hourMs);
  await run(node.commands.set(["b", "The leader learns the time."]));
  for (const { cluster: one } of nodes)
    if (one.id !== node.cluster.id) cluster.getProcess(one.id).disk.stall(700);
  const propose = vi.spyOn(getCore(node), "proposeAsLeader");
  node.commands.set(["a", ref], { timeoutMs: 100 }).catch(vi.fn());
  await world.runFor(450);
  expect(propose.mock.settledResults[0]?.type).toBe("rejected");
  expect(await run(getCore(node).purgeUploads())).toEqual({ deletedCount: 0, youngCount: 0 });
  expect(await run(node.queries.get("a"))).toBe(ref);
  expect(await run(node.files.stat(ref))).toBeDefined();
});

it("logs nothing while every upload is in use", async () => {
  const { run, world, leader } = await startCluster(defineAlbum(300));
  await run(leader().commands.set(["a", await run(leader().files.upload(content))]));
  await world.runFor(3_000);
  using scan = vi.spyOn(FileIndex.prototype, "scan");
  await run(leader().commands.set(["b", "No reference"]));
  const { commitIndex } = leader().cluster.status();
  await world.runFor(5_000);
  expect([scan.mock.calls.length, leader().cluster.status().commitIndex]).toEqual([0, commitIndex]);
});

it("removes the entries that other leaders wrote, while and after it loads them", async () => {
  const cluster = await startCluster(defineAlbum());
  const { run, leader, follower } = cluster;
  const first = leader().cluster.id;
  const handOver = async (id: number) => {
    await run(leader().cluster.transferLeadership(id));
    await cluster.world.runUntil(() => cluster.node(id).isExecuting);
  };
  const ref = await run(leader().files.upload(content));
  const rows = Array.from({ length: 5_000 }, (_, at): Row => [`${at}`, ref]);
  await handOver(follower().cluster.id);
  await run(leader().commands.setAll(rows));
  await handOver(first);
  for (let at = 0; at < rows.length; at += 250)
    await run(leader().commands.setAll(rows.slice(at, at + 250).map(([key]) => [key, 0])));
  expect(countEntries(leader())).toBe(0);
});

it("follows a migration, which may store a dead reference", async () => {
  const { run, world, leader, powerCycle } = await startCluster(defineAlbum(1_000));
  const refs = [];
  for (const key of "ab") {
    refs.push(await run(leader().files.upload(Buffer.from(key))));
    await run(leader().commands.set([key, refs.at(-1)]));
  }
  const convert = (old: unknown, { key }: { key: unknown }) =>
    key === "a" ? missing : [old, forged];
  const migrations = { 2: { from: tables, rows: { rows: convert } } };
  await powerCycle([1, 2, 3], 0, defineAlbum(1_000, { version: 2, migrations }));
  await world.runFor(10_000);
  const files = await run(leader().files.list({ prefix: "octopii-file-" }));
  expect(files.map(({ name }) => name)).toEqual([refs[1]]);
  await run(leader().commands.move(["b", "c"]));
  await run(leader().commands.remove("c"));
  await expect(run(leader().commands.forge())).rejects.toMatchObject(notFound);
});

it("keeps a file whose only reference is in the cursor of a stopped migration", async () => {
  const { run, world, leader, restart } = await startCluster(defineAlbum(1_000));
  const ref = await run(leader().files.upload(content));
  await run(leader().commands.set(["a", ref]));
  const deploy = async (isBroken: boolean) => {
    const step = ({ db }: { db: { rows: Table<unknown> } }, cursor?: { row: unknown }) => {
      if (cursor !== undefined && isBroken) throw new Error("A bug");
      if (cursor !== undefined) return void db.rows.set("b", cursor.row);
      const row = db.rows.get("a");
      db.rows.delete("a");
      return { row };
    };
    const release = defineAlbum(1_000, { version: 2, migrations: { 2: { from: tables, step } } });
    for (const id of [1, 2, 3]) await restart(id, release);
    await world.runFor(10_000);
  };
  await deploy(true);
  await deploy(false);
  expect(await run(leader().queries.get("b"))).toBe(ref);
  expect(await run(leader().files.stat(ref))).toBeDefined();
  expect(countEntries(leader())).toBe(1);
});

it("restores the index and the files from a backup", async () => {
  const { run, world, node, leader, restore } = await startCluster(defineAlbum(1_000));
  const ref = await run(leader().files.upload(content));
  await run(leader().commands.set(["a", ref]));
  await run(node(1).backup("/backup"));
  await restore("/backup", "/restored");
  await world.runFor(10_000);
  expect(await run(leader().files.stat(ref))).toBeDefined();
  await run(leader().commands.remove("a"));
  await world.runFor(10_000);
  expect(await run(leader().files.stat(ref))).toBeUndefined();
});

it("refuses uploads until every member has cluster version 4, and names the others", async () => {
  const old = new Set([2, 3]);
  const dependencies = (id: number) => ({ maxClusterVersion: old.has(id) ? 3 : 4 }) as object;
  const { run, node, restart, world } = await startCluster(defineAlbum(), { dependencies });
  const upload = () => run(node(1).files.upload(content, { timeoutMs: 2_000 }));
  await run(node(1).files.put("named", content));
  for (const id of old) {
    await expect(upload()).rejects.toThrow(
      `needs cluster version 4. These members are down or run an older release of Octopii: ${[...old].join(", ")}.`,
    );
    old.delete(id);
    await restart(id);
    await world.runFor(3_000);
  }
  await run(node(1).commands.set(["a", await upload()]));
});

it.each([true, false])("serves a client's files with allowFileClients: %s", async (isAllowed) => {
  const dependencies = { allowFileClients: isAllowed };
  const { run, world, leader } = await startCluster(defineAlbum(), { dependencies });
  const client = connect<ReturnType<typeof defineAlbum>>(
    { addresses: [getAddress(1)] },
    getSystem(world.process("client", { identity: asClient() })),
  );
  const upload = run(client.files.upload(content));
  const result = await upload.catch((error: Error) => error.message);
  expect(result).toMatch(isAllowed ? /^octopii-file-/ : /allowFileClients/);
  expect(await run(leader().files.list({ prefix: "octopii-file-" }))).toHaveLength(+isAllowed);
  await expect(run(client.commands.quote(["a", result]))).resolves.toBeUndefined();
});
