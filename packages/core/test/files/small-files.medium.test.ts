import { Writable } from "node:stream";
import type { ClusterSettings } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { CopyStore } from "../../src/files/disk/copy-store.ts";
import { PackStore } from "../../src/files/disk/pack-store.ts";
import { type Files, inspectNode, recoverCluster, type StateMachine } from "../../src/index.ts";
import { decodeEnvelope, encodeFileEntry } from "../../src/protocol/envelope.ts";
import { createContent, mib, readAll, sha256, startFiles } from "./support.ts";

const ids = [1, 2, 3];
const count = (length: number): number[] => Array.from({ length }, (_, at) => at);
const numbers = count(40);
const getContent = (at: number): Buffer => createContent(1_000 + at, at);
const putAll = (files: Files, some: number[]) =>
  Promise.all(some.map((at) => files.put(`${at}`, getContent(at))));

async function setUp(settings?: ClusterSettings, createMachine?: () => StateMachine) {
  const cluster = await startFiles(settings, createMachine);
  const { run, world, node, leader, getProcess, listCopies, connect } = cluster;
  // The members agree on the cluster's version, and measure their disks.
  await world.runFor(1_500);
  return {
    ...cluster,
    listPacks: (id: number) => listCopies(id).filter((path) => path.endsWith(".pack")),
    async expectFiles(id: number, some: number[]): Promise<void> {
      const reads = some.map((at) => readAll(node(id).files, `${at}`, { consistency: "stale" }));
      expect(await run(Promise.all(reads))).toEqual(some.map(getContent));
    },
    /** Returns the files whose content is anywhere below a folder. */
    findOnDisk: (id: number, folder: string): number[] => {
      const files = [...getProcess(id).disk.durableImage()]
        .filter(([path]) => path.startsWith(folder))
        .map(([, bytes]) => Buffer.from(bytes ?? []));
      return numbers.filter((at) => files.some((file) => file.includes(getContent(at))));
    },
    /** Makes a node fail to create copies and packs, until the result is called. */
    breakCopies(id: number): () => void {
      const { fileSystem } = getProcess(id);
      const open = fileSystem.open.bind(fileSystem);
      const error = Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
      const spy = vi.spyOn(fileSystem, "open");
      spy.mockImplementation((path, options) =>
        path.includes("/blobs/") && options.mode === "create"
          ? Promise.reject(error)
          : open(path, options),
      );
      return () => spy.mockRestore();
    },
    /** Makes every read of a byte in a node's first pack fail, until that pack is replaced. */
    breakSector(id: number, offset: number): void {
      const { fileSystem, disk } = getProcess(id);
      const path = listCopies(id).find((one) => one.endsWith(".pack")) as string;
      const size = disk.readDurable(path)?.length;
      const open = fileSystem.open.bind(fileSystem);
      const error = Object.assign(new Error("input/output error"), { code: "EIO" });
      vi.spyOn(fileSystem, "open").mockImplementation(async (opened, options) => {
        const file = await open(opened, options);
        if (opened !== path || (await file.size()) !== size) return file;
        const read = file.read.bind(file);
        vi.spyOn(file, "read").mockImplementation((bytes, at) =>
          at <= offset && offset < at + bytes.length ? Promise.reject(error) : read(bytes, at),
        );
        return file;
      });
    },
    async measure(id: number): Promise<number> {
      const space = await run(Promise.resolve(getProcess(id).fileSystem.getSpace?.("/data")));
      return (space?.totalBytes ?? 0) - (space?.freeBytes ?? 0);
    },
    purge: (id: number) => run(connect("admin", id).purgeLogAt(`n${id}:7000`)),
    /** Returns the number of entries that a put logs. */
    async countEntries(...call: Parameters<Files["put"]>): Promise<number> {
      const before = leader().status().commitIndex;
      await run(leader().files.put(...call));
      return leader().status().commitIndex - before;
    },
  };
}

async function startWithPacks(settings?: ClusterSettings) {
  const cluster = await setUp(settings);
  await cluster.run(cluster.leader().files.put("0", getContent(0)));
  await cluster.settle();
  await cluster.run(putAll(cluster.leader().files, numbers.slice(1)));
  await cluster.settle();
  return cluster;
}

it("logs one entry for a small file, and packs the copies of a burst", async () => {
  const { countEntries, countCopies, listPacks, expectFiles } = await startWithPacks();
  expect([countCopies(), listPacks(1).length]).toEqual([[2, 2, 2], 1]);
  for (const id of ids) await expectFiles(id, numbers);
  expect(await countEntries("empty", new Uint8Array(0))).toBe(1);
  expect(await countEntries("largest", createContent(128 * 1024))).toBe(1);
  expect(await countEntries("larger", createContent(128 * 1024 + 1))).toBe(2);
});

it.each([
  ["below cluster version 3", { dependencies: { maxClusterVersion: 2 } }],
  ["if they exceed maxEntryBytes", { options: { maxEntryBytes: 1_024 } }],
])("stages small files %s", async (_when, settings) => {
  const { countEntries, listPacks } = await startWithPacks(settings as ClusterSettings);
  expect(await countEntries("f", getContent(0))).toBe(2);
  expect(ids.flatMap(listPacks)).toEqual([]);
});

it("stages files above 32 KiB at once while a member holds the cluster at version 3", async () => {
  const cluster = await setUp({ dependencies: (id) => (id === 3 ? { maxClusterVersion: 3 } : {}) });
  const { run, world, leader, countEntries, settle, listPacks } = cluster;
  const startedAt = world.now();
  expect(await countEntries("logged", createContent(32 * 1024))).toBe(1);
  for (const size of [32 * 1024 + 1, 128 * 1024])
    expect(await countEntries(`${size}`, createContent(size))).toBe(2);
  expect(world.now() - startedAt).toBeLessThan(50);
  // A member that fetches such files must not pack them either.
  const { id } = cluster.follower();
  cluster.crash(id);
  await run(Promise.all(count(8).map((at) => leader().files.put(`${at}`, createContent(40_000)))));
  await cluster.start(id);
  await settle();
  expect(ids.flatMap(listPacks)).toEqual([]);
});

it("takes an entry with a file above 32 KiB for malformed below cluster version 4", () => {
  const bytes = createContent(32 * 1024 + 1);
  const file = { name: "f", size: bytes.length, checksum: sha256(bytes), createdAt: 1, node: 1 };
  const put = { type: "put", tag: "0".repeat(16), replace: false, after: 0, bytes } as const;
  const entry = encodeFileEntry({ ...file, ...put });
  expect([3, 4].map((version) => decodeEnvelope(entry, version).kind)).toEqual([
    "malformed",
    "file",
  ]);
});

it("stages a file that one message to a member with a lower maxEntryBytes cannot carry", async () => {
  const cluster = await setUp({ options: (id) => (id === 1 ? {} : { maxEntryBytes: 1_024 }) });
  const { run, node } = cluster;
  for (const size of [100_000, 200_000, 200_001]) {
    await run(node(1).files.put(`${size}`, createContent(size)));
    expect(await run(readAll(node(1).files, `${size}`))).toEqual(createContent(size));
  }
});

it("stages a small file while a member lacks twice minFreeBytes", async () => {
  const cluster = await setUp({ options: { minFreeBytes: mib } });
  const { world, follower, getProcess, countEntries } = cluster;
  const { disk } = getProcess(follower().id);
  disk.configure({ capacityBytes: 2_000_000 });
  await world.runFor(5_000);
  expect(await countEntries("a", getContent(0))).toBe(2);
  disk.configure({ capacityBytes: 100 * mib });
  await world.runFor(10_000);
  expect(await countEntries("b", getContent(0))).toBe(1);
});

it("reports the durable copies of a small file to onProgress", async () => {
  const { run, leader } = await setUp();
  const durable = new Set<number>();
  const onProgress = (one: { member: number; isDurable: boolean }) =>
    one.isDurable && durable.add(one.member);
  await run(leader().files.put("f", getContent(0), { onProgress }));
  expect(durable.size).toBeGreaterThanOrEqual(2);
});

it("does not apply a resent put over a later one", async () => {
  const { run, leader, follower, world } = await setUp();
  const [first, second] = [leader(), follower()];
  // The entry reaches the leader, but the response is lost.
  world.network.cut(`n${first.id}`, `n${second.id}`);
  const resent = second.files.put("f", getContent(1), { replace: true, timeoutMs: 30_000 });
  await world.runFor(3_000);
  expect(await run(readAll(first.files, "f"))).toEqual(getContent(1));
  await run(first.files.put("f", getContent(2), { replace: true }));
  world.network.heal();
  await run(resent);
  expect(await run(readAll(second.files, "f"))).toEqual(getContent(2));
});

it("serves files from the log through a power cut, and snapshots only with copies", async () => {
  const cluster = await setUp();
  const { run, node, leader, crash, start, elect, settle, breakCopies, expectFiles } = cluster;
  ids.map(breakCopies);
  await run(putAll(leader().files, numbers));
  await cluster.world.runFor(200);
  expect(cluster.countCopies()).toEqual([0, 0, 0]);
  for (const id of ids) await expectFiles(id, numbers);
  await expect(run(node(1).snapshot())).rejects.toThrow("no space left");
  crash(...ids);
  await start();
  await elect();
  await settle();
  for (const id of ids) {
    await cluster.purge(id);
    expect(cluster.findOnDisk(id, "/data/log")).toEqual([]);
    await expectFiles(id, numbers);
  }
});

it("takes a snapshot without its own copies if the other voters have theirs", async () => {
  const { run, leader, follower, world, breakCopies, settle, expectFiles } = await setUp();
  const full = follower();
  const repair = breakCopies(full.id);
  await run(putAll(leader().files, numbers));
  await world.runFor(2_000);
  await run(full.snapshot());
  repair();
  await settle();
  await expectFiles(full.id, numbers);
});

it("lets a snapshot save copies in the space that files leave free", async () => {
  const cluster = await setUp({ size: 1, options: { minFreeBytes: mib } });
  const { run, node, getProcess, breakCopies, findOnDisk } = cluster;
  const repair = breakCopies(1);
  await run(putAll(node(1).files, numbers));
  getProcess(1).disk.configure({ capacityBytes: (await cluster.measure(1)) + 1.5 * mib });
  await cluster.world.runFor(500);
  repair();
  await cluster.world.runFor(3_000);
  expect(findOnDisk(1, "/data/blobs")).toEqual([]);
  await run(node(1).snapshot());
  expect(findOnDisk(1, "/data/blobs")).toEqual(numbers);
});

it("saves the files of entries that a leader's snapshot replaces before they apply", async () => {
  const cluster = await setUp();
  const { run, world, leader, follower, node, findOnDisk } = cluster;
  const [first, behind] = [leader(), follower()];
  // The follower receives the entry, but never learns that it has committed.
  world.network.configureLink(`n${first.id}`, `n${behind.id}`, { minDelayMs: 20 });
  const put = first.files.put("0", getContent(0));
  await world.runUntil(() => behind.status().lastIndex > behind.status().commitIndex);
  world.network.isolate(`n${behind.id}`);
  await run(put);
  await world.runFor(3_000);
  await run(first.files.put("1", getContent(1)));
  await cluster.purge(first.id);
  expect([findOnDisk(behind.id, "/data/log"), behind.status().files]).toEqual([[0], undefined]);
  world.network.heal();
  await world.runUntil(() => node(behind.id).status().snapshotIndex > 0);
  expect(findOnDisk(behind.id, "/data/blobs")).toContain(0);
});

it("saves the files that follow a snapshot if a second one arrives during its restore", async () => {
  const restoring = Promise.withResolvers<void>();
  const restore = vi.fn(() => restoring.promise);
  const cluster = await setUp({}, () => ({
    apply: (command) => command,
    query: (request) => request,
    snapshot: () => [],
    restore,
  }));
  const { run, world, leader, follower, findOnDisk } = cluster;
  const [first, behind] = [leader(), follower()];
  const admin = cluster.connect("admin", first.id);
  async function missSnapshot(): Promise<void> {
    const before = behind.status().snapshotIndex;
    world.network.isolate(`n${behind.id}`);
    await world.runFor(3_000);
    await run(first.propose(new Uint8Array(1)));
    // The leader refuses until a follower that it was catching up has stalled.
    const purge = () => admin.purgeLogAt(`n${first.id}:7000`);
    await run(purge().catch(purge).catch(purge));
    world.network.heal();
    await world.runUntil(() => behind.status().snapshotIndex > before);
  }
  await missSnapshot();
  await world.runFor(3_000);
  await run(first.files.put("0", getContent(0)));
  await world.runFor(200);
  expect([findOnDisk(behind.id, "/data/log"), findOnDisk(behind.id, "/data/blobs")]).toEqual([
    [0],
    [],
  ]);
  await missSnapshot();
  expect(restore).toHaveBeenCalledOnce();
  expect(findOnDisk(behind.id, "/data/blobs")).toEqual([0]);
  restoring.resolve();
  await cluster.settle();
  await cluster.expectFiles(behind.id, [0]);
});

it("counts the files in its log as present in a forced recovery", async () => {
  const cluster = await setUp();
  const { run, leader, crash, getOptions, getProcess, breakCopies } = cluster;
  const { id, files } = leader();
  breakCopies(id);
  await run(putAll(files, numbers));
  crash(...ids);
  for (const call of [inspectNode, recoverCluster]) {
    expect(
      (await run(call(getOptions(id), getProcess(id).restart()))).missingFiles,
    ).toBeUndefined();
    crash(id);
  }
  await cluster.start(id);
  await cluster.elect();
  await cluster.settle();
  await cluster.expectFiles(id, numbers);
});

it("purges deleted files from packs, the log and a damaged pack, and keeps the rest", async () => {
  const cluster = await startWithPacks();
  const { run, leader, getProcess, listPacks, findOnDisk } = cluster;
  const [{ disk }, [path = ""]] = [getProcess(2), listPacks(2)];
  cluster.crash(2);
  for (const offset of [10, (disk.readDurable(path)?.length ?? 0) - 10])
    disk.flipByte(path, offset);
  await cluster.start(2);
  await cluster.elect();
  const { 0: even = [], 1: odd = [] } = Object.groupBy(numbers, (at) => at % 2);
  await run(Promise.all(even.map((at) => leader().files.delete(`${at}`))));
  for (const id of ids) {
    await cluster.purge(id);
    expect(findOnDisk(id, "/data")).toEqual(odd);
  }
  cluster.crash(...ids);
  await cluster.start();
  await cluster.elect();
  await cluster.settle();
  for (const id of ids) await cluster.expectFiles(id, odd);
});

it("creates no cluster in a directory that has only packs", async () => {
  const cluster = await startWithPacks();
  const packs = [...cluster.image(2)].filter(([path]) => /^\/data\/blobs($|\/packs)/.test(path));
  cluster.crash(...ids);
  cluster.wipe(...ids);
  cluster.tamper(2, (image) => {
    for (const [path, bytes] of packs) image.set(path, bytes);
  });
  await cluster.start();
  await cluster.expectNoLeader(5_000);
  expect(cluster.listPacks(2)).toHaveLength(1);
});

it("reads a pack whose first list is damaged without another member", async () => {
  const cluster = await startWithPacks({ size: 1 });
  await cluster.purge(1);
  cluster.crash(1);
  cluster.getProcess(1).disk.flipByte(cluster.listPacks(1)[0] as string, 10);
  await cluster.start();
  await cluster.elect();
  await cluster.expectFiles(1, numbers);
});

it("reads a pack whose first list is in an unreadable sector", async () => {
  const { run, getProcess, breakSector } = await startWithPacks({ size: 1 });
  breakSector(1, 10);
  const packs = new PackStore(new CopyStore({ ...getProcess(1), directory: "/data" }));
  await run(packs.load({ isReadOnly: true }));
  expect([...packs.ids]).toHaveLength(numbers.length - 1);
});

it("purges a pack that has an unreadable sector", async () => {
  const { run, leader, settle, breakSector, expectFiles, purge, findOnDisk } =
    await startWithPacks();
  breakSector(2, 20_000);
  await expectFiles(2, numbers);
  await settle();
  await run(leader().files.delete("39"));
  await purge(2);
  expect(findOnDisk(2, "/data")).toEqual(numbers.slice(0, 39));
  await expectFiles(2, numbers.slice(0, 39));
});

it("keeps a file for a running backup although it is deleted before it has a copy", async () => {
  const { run, world, node, findOnDisk } = await setUp({
    size: 1,
    options: { trailingEntries: 0 },
  });
  const { files } = node(1);
  // The backup reads this file first, so the paused sink holds it back from the small one.
  await run(files.put("-", createContent(mib, -1)));
  await run(files.put("0", getContent(0)));
  const resumed = Promise.withResolvers<void>();
  const sink = new Writable({
    highWaterMark: 0,
    write(_chunk, _encoding, done) {
      void resumed.promise.then(() => done());
    },
  });
  const backup = node(1).backup(sink);
  await world.runFor(20);
  await run(files.delete("0"));
  expect(findOnDisk(1, "/data/blobs")).toEqual([]);
  await world.runFor(2_000);
  await run(node(1).snapshot());
  resumed.resolve();
  expect((await run(backup)).files).toMatchObject({ count: 2, lostCount: 0 });
});

it("saves small files from the log of a halted replica after a power cut", async () => {
  let created = 0;
  const createMachine = (): StateMachine => {
    const isPoisoned = [2, 4].includes(++created);
    return {
      apply(command) {
        if (isPoisoned) throw new Error("poisoned");
        return command;
      },
      query: (request) => request,
      snapshot: () => [],
      restore: async () => undefined,
    };
  };
  const cluster = await setUp({}, createMachine);
  const { run, world, node, leader, breakCopies, findOnDisk, settle } = cluster;
  await run(
    node(1)
      .propose(new Uint8Array(1))
      .catch(() => undefined),
  );
  await world.runUntil(() => node(2).status().halted !== null);
  await world.runUntil(() => [1, 3].some((id) => node(id).status().role === "leader"));
  breakCopies(2);
  await run(putAll(leader().files, numbers));
  await world.runFor(200);
  expect([findOnDisk(2, "/data/log"), findOnDisk(2, "/data/blobs")]).toEqual([numbers, []]);
  cluster.crash(2);
  await cluster.start(2);
  await settle();
  expect(node(2).status().halted).not.toBeNull();
  expect(findOnDisk(2, "/data/blobs")).toEqual(numbers);
});

it("scrubs and repairs a member of a pack, and erases both of its copies", async () => {
  const cluster = await startWithPacks();
  const { run, world, leader, getProcess, listPacks, findOnDisk, countCopies } = cluster;
  getProcess(2).disk.flipByte(listPacks(2)[0] as string, 20_000);
  expect(findOnDisk(2, "/data/blobs")).toHaveLength(numbers.length - 1);
  await world.runFor(65_000);
  expect(findOnDisk(2, "/data/blobs")).toEqual(numbers);
  await run(Promise.all(numbers.map((at) => leader().files.delete(`${at}`))));
  await world.runFor(3_000);
  expect(countCopies()).toEqual([0, 0, 0]);
});

it("returns the space of deleted files, also in the log", async () => {
  const { run, world, node, measure } = await setUp({ size: 1 });
  const { files } = node(1);
  const before = await measure(1);
  const names = count(200).map(String);
  await run(Promise.all(names.map((name) => files.put(name, createContent(30_000)))));
  await world.runFor(2_000);
  expect((await measure(1)) - before).toBeGreaterThan(10_000_000);
  await run(Promise.all(names.map((name) => files.delete(name))));
  await world.runFor(6_000);
  // The log allocates its file ahead.
  expect((await measure(1)) - before).toBeLessThan(1.1 * mib);
});
