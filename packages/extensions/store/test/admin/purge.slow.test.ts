import { downloadHistory, replayBackup } from "@octopii/backup";
import { createClient } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import {
  type StoreClusterSettings,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connectAdmin, createStoreMachine } from "../../src/admin.ts";
import { memoryEngine } from "../../src/data/engine/memory-engine.ts";
import { defineStore } from "../../src/index.ts";
import { board } from "../feed/board.ts";

const secret = "deleted-password";
const addresses = members.map(({ address }) => address);
const unavailable = { code: "OCTOPII_STORE_REVISION_UNAVAILABLE" };

function connectWithRole(world: TestCluster<typeof board>["world"], role: string) {
  const getHost = (name: string) => getSystem(world.process(name, { identity: asClient(role) }));
  return {
    admin: connectAdmin({ addresses }, getHost(`${role}-store`)),
    core: createClient({ addresses }, getHost(`${role}-core`)),
  };
}

/** Starts a cluster in which `secret` was in a snapshot and has been deleted. */
async function start(options: StoreClusterSettings["options"] = {}, definition = board) {
  const cluster = await startCluster(definition, { options });
  const { run, leader, world } = cluster;
  const write = (key: string, value: string | null) => run(leader().commands.write([[key, value]]));
  await write("ada", secret);
  await run(leader().cluster.snapshot());
  await write("ada", null);
  const connectAs = (role: string) => connectWithRole(world, role);
  const listHolders = () =>
    [1, 2, 3].filter((id) =>
      ["/data/log", "/data/snapshots"].some((directory) =>
        cluster.getProcess(id).disk.containsDurable(directory, new TextEncoder().encode(secret)),
      ),
    );
  const readOldest = () => run(leader().watch("notes", { afterRevision: 0 }).next());
  return { ...cluster, write, connectAs, listHolders, readOldest };
}

it("removes a deleted value from the history and from every member's files", async () => {
  const { run, leader, write, connectAs, listHolders, readOldest, restart, logs } = await start();
  const { admin, core } = connectAs("admin");
  const revision = await run(admin.purgeHistory());
  await expect(readOldest()).rejects.toMatchObject(unavailable);
  await write("bob", "kept");
  expect(listHolders()).toEqual([1, 2, 3]);
  for (const address of [...addresses, ...addresses]) await run(core.purgeLogAt(address));
  expect(listHolders()).toEqual([]);
  expect(logs.join()).toContain("Administrative operation allowed");
  const next = await run(leader().watch("notes", { afterRevision: revision }).next());
  expect(next.value).toMatchObject({ key: "bob", value: "kept" });
  for (const { id } of members) await restart(id);
  expect(await run(admin.get("notes", "bob"))).toMatchObject({ value: "kept" });
});

it.for([
  ["5 minutes", {}],
  ["24 hours and 5 minutes", { idempotencyKey: secret }],
] as const)("purges a command's result on an idle cluster after %s", async ([, options]) => {
  const definition = defineStore({
    name: "results",
    tables: {},
    commands: { reveal: () => secret },
  });
  const cluster = await startCluster(definition);
  const { run, world, leader } = cluster;
  const { admin, core } = connectWithRole(world, "admin");
  const purge = async (): Promise<void> => {
    await run(admin.purgeHistory());
    for (const address of addresses) await run(core.purgeLogAt(address));
  };
  const skipTime = async (ms: number): Promise<void> => {
    await cluster.stepClocks(ms - 20_000);
    // The leader looks for expired results every 10 seconds.
    await world.runFor(15_000);
  };
  const listHolders = () =>
    [1, 2, 3].filter((id) =>
      [...cluster.image(id).values()].some((file) => Buffer.from(file).includes(secret)),
    );
  await run(leader().commands.reveal(undefined, options));
  if ("idempotencyKey" in options) {
    // A retry just before the key expires stores one more copy of the result.
    await skipTime(24 * 3_600_000 - 5_000);
    await run(leader().commands.reveal(undefined, options));
  }
  await purge();
  expect(listHolders()).toEqual([1, 2, 3]);
  await skipTime(5 * 60_000);
  await purge();
  expect(listHolders()).toEqual([]);
});

it("denies a purge without the admin role", async () => {
  const { run, connectAs } = await start();
  const { admin, core } = connectAs("read-write");
  const denied = { code: "OCTOPII_PERMISSION_DENIED" };
  await expect(run(admin.purgeHistory())).rejects.toMatchObject(denied);
  await expect(run(core.purgeLogAt("n1:7000"))).rejects.toMatchObject(denied);
});

it("keeps the entries that the continuous backup lacks", async () => {
  const destination = new MemoryDestination();
  const cluster = await start({ backup: { destination, maxLagMs: 400 } });
  const { run, world, write, connectAs, listHolders } = cluster;
  const { admin, core } = connectAs("admin");
  await world.runUntil(() => destination.find("histories/").length > 0);
  destination.before = () => Promise.reject(new Error("500 Internal Error"));
  await run(admin.purgeHistory());
  await expect(run(core.purgeLogAt("n1:7000", { timeoutMs: 1_000 }))).rejects.toThrow(
    /the continuous backup lacks entry/,
  );
  destination.before = () => undefined;
  const purges = addresses.map((address) => core.purgeLogAt(address, { timeoutMs: 50_000 }));
  let isDone = false;
  const done = Promise.all(purges).finally(() => {
    isDone = true;
  });
  while (!isDone) {
    await write("bob", "busy");
    await world.runFor(30);
  }
  await done;
  await world.runFor(2_000);
  expect(listHolders()).toEqual([]);
  expect(cluster.logs.filter((line) => /gap/i.test(line))).toEqual([]);
});

it("expires a deleted value on an idle cluster, across restarts, and then writes nothing", async () => {
  const definition = { ...board, historyRetentionMs: 4_000 };
  const cluster = await start({ tuning: { logRetentionMs: 4_000 } }, definition);
  const { world, leader, listHolders, readOldest } = cluster;
  await world.runFor(3_000);
  expect((await readOldest()).value).toMatchObject({ value: secret });
  await cluster.powerCycle([1, 2, 3]);
  await cluster.elect();
  await world.runFor(1_500);
  await expect(readOldest()).rejects.toMatchObject(unavailable);
  await world.runFor(5_000);
  expect(listHolders()).toEqual([]);
  const { commitIndex } = leader().cluster.status();
  await world.runFor(6_000);
  expect(leader().cluster.status().commitIndex).toBe(commitIndex);
  for (const { id } of members)
    expect(cluster.getProcess(id).disk.listDirectory("/data")).not.toContain("unpurged-since");
});

it("leaves a deleted value out of a new backup file once the history has expired", async () => {
  const cluster = await start({}, { ...board, historyRetentionMs: 1_000 });
  const { run, world, leader } = cluster;
  const { disk } = cluster.getProcess(leader().cluster.id);
  const isInNewBackup = async (): Promise<boolean> => {
    await run(leader().backup("/data/new.backup"));
    return disk.containsDurable("/data", new TextEncoder().encode(secret));
  };
  expect(await isInNewBackup()).toBe(true);
  await world.runFor(1_250);
  expect(await isInNewBackup()).toBe(false);
});

it("can always replay the last half of the log's retention, and never more than all", async () => {
  const { run, world, leader, write, connectAs } = await start({
    tuning: { logRetentionMs: 2_000 },
  });
  const { core } = connectAs("admin");
  const { clock, scheduler, random, fileSystem } = world.process("operator");
  const host = { clock, scheduler, random, fileSystem };
  const createStateMachine = () => createStoreMachine("board", memoryEngine(), host);
  const revisions: number[] = [];
  for (let step = 0; step < 14; step++) {
    await write("bob", `step ${step}`);
    revisions.push(await run(leader().queries.revision()));
    await world.runFor(200);
    const destination = `/log-${step}`;
    await run(downloadHistory(core, destination, {}, host));
    const replay = (revision: number | undefined) =>
      run(replayBackup({ destination }, "/past", { createStateMachine, revision }, host));
    if (step >= 2) await replay(revisions.at(-3));
    if (step === 13) await expect(replay(revisions[0])).rejects.toThrow("start later");
  }
  // A purge also removes the snapshot that the expiry has kept.
  for (const address of addresses) await run(core.purgeLogAt(address));
});

it("keeps the previous snapshot only on a disk that has room for a third", async () => {
  const minFreeBytes = 2 ** 30;
  const cluster = await start({ minFreeBytes, tuning: { logRetentionMs: 4_000 } });
  const { run, world, write, getProcess } = cluster;
  for (const node of cluster.nodes) await run(node.cluster.snapshot());
  const { disk, fileSystem } = getProcess(1);
  disk.configure({ capacityBytes: 2 ** 40 });
  const { freeBytes = 0 } = (await run(Promise.resolve(fileSystem.getSpace?.("/data")))) ?? {};
  disk.configure({ capacityBytes: 2 ** 40 - freeBytes + minFreeBytes + 100_000 });
  await write("bob", "later");
  await world.runFor(2_500);
  const countSnapshots = (id: number) =>
    getProcess(id).disk.listDirectory("/data/snapshots").length;
  expect([1, 2].map(countSnapshots)).toEqual([1, 2]);
});
