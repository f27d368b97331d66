import { listForJoin } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { defineStateMachine, keyValueClient, type StateMachine } from "../../src/index.ts";
import { createContent, mib, readAll, sha256, slowCopies, startFiles } from "./support.ts";

const small = createContent(100);
const medium = createContent(300_000, 1);
const large = createContent(2 * mib + 17, 2);

it.each([small, medium])("keeps an acknowledged file through a blackout (%#)", async (content) => {
  const { run, follower, powerCycle, node, wipe, start } = await startFiles();
  const { id, files } = follower();
  await run(files.put("f", content));
  await powerCycle([1, 2, 3]);
  wipe(id);
  await start(id);
  expect(sha256(await run(readAll(node(id).files, "f")))).toBe(sha256(content));
});

it("does not remove a new put of equal content with the deleted copy", async () => {
  const { run, leader, world, settle, countCopies } = await startFiles();
  const { files } = leader();
  await run(files.put("f", large));
  const reader = await run(files.open("f"));
  await run(files.delete("f"));
  await run(files.put("f", large));
  reader.destroy();
  await settle();
  await world.runFor(3_000);
  expect(countCopies()).toEqual([1, 1, 1]);
  expect(leader().status().files).toMatchObject({ count: 1, missingCount: 0, isComplete: true });
});

it("counts the voters that the cluster has at the stage, and no learner", async () => {
  const cluster = await startFiles({ options: { minFreeBytes: mib } });
  const { run, node, join, getProcess, world, startNode } = cluster;
  let resolve = (): void => undefined;
  const joined = new Promise<void>((done) => (resolve = done));
  async function* source() {
    await joined;
    yield large;
  }
  const put = node(1).files.put("f", source());
  await join(4);
  await startNode(5, { options: { join: "n1:7000", members: listForJoin(5) } });
  await world.runUntil(() => node(5).membership().length === 5);
  for (const id of [3, 4]) getProcess(id).disk.configure({ capacityBytes: 3.5 * mib });
  resolve();
  const refusal = { code: "OCTOPII_NO_SPACE", message: expect.stringContaining("Node 4") };
  await expect(run(put)).rejects.toMatchObject(refusal);
  await expect(run(node(5).files.put("f", large))).rejects.toMatchObject(refusal);
});

it("puts on a majority beside a full member, which raises an alarm and catches up", async () => {
  const cluster = await startFiles({ options: { minFreeBytes: mib } });
  const { run, leader, follower, getProcess, world, settle } = cluster;
  const full = follower();
  getProcess(full.id).disk.configure({ capacityBytes: 3.5 * mib });
  await run(leader().files.put("f", large));
  await world.runFor(63_000);
  expect(full.status().alarms).toMatchObject([{ type: "filesMissing" }]);
  expect(full.status().files).toMatchObject({ missingCount: 1, missingBytes: large.length });
  await run(keyValueClient(full).put("key", small));
  expect(sha256(await run(readAll(full.files, "f")))).toBe(sha256(large));
  getProcess(full.id).disk.configure({ capacityBytes: 100 * mib });
  await settle();
  await world.runFor(1_100);
  expect(full.status().alarms).toEqual([]);
});

it("drops the staged file of a dead node, but not that of a slow put", async () => {
  // The copies to both other members share the rate, so they take over 40 seconds.
  const { run, leader, follower, world, crash, countCopies } = await startFiles({
    options: slowCopies,
  });
  const { id, files } = follower();
  await run(files.put("slow", large));
  void files.put("dead", large);
  await world.runFor(1_000);
  crash(id);
  await world.runFor(20_000);
  expect(leader().status().files?.missingCount).toBe(1);
  await world.runFor(15_000);
  expect(leader().status().files).toMatchObject({ count: 1, missingCount: 0 });
  expect(countCopies()).toEqual([1, 1]);
});

it("drops a staged file as soon as its node has restarted", async () => {
  const { follower, world, powerCycle, countCopies } = await startFiles({ options: slowCopies });
  void follower().files.put("f", large);
  await world.runFor(1_000);
  await powerCycle([follower().id]);
  await world.runFor(5_000);
  expect(countCopies()).toEqual([0, 0, 0]);
});

it("keeps the copies that are ahead of its catalog", async () => {
  const { run, leader, follower, world, settle, crash, tamper, start, image, listCopies } =
    await startFiles();
  const { id } = follower();
  await run(leader().files.put("first", small));
  await settle();
  await run(follower().snapshot());
  crash(id);
  const early = image(id);
  await start(id);
  await run(leader().files.put("second", small));
  await settle();
  const copies = listCopies(id);
  crash(id);
  tamper(id, (files) => {
    for (const path of files.keys()) if (!path.includes("/blobs/")) files.delete(path);
    for (const [path, bytes] of early) files.set(path, bytes);
  });
  world.network.isolate(`n${id}`);
  await start(id);
  await world.runFor(5_000);
  expect(listCopies(id)).toEqual(copies);
});

it.each([false, true])("is incomplete until it has refilled its disk (%s)", async (compacts) => {
  const options = { ...slowCopies, trailingEntries: 0 };
  const { run, leader, follower, world, settle, wipe, start, node, listCopies } = await startFiles({
    options,
  });
  const { id } = follower();
  for (const name of ["a", "b", "c"]) await run(leader().files.put(name, medium));
  if (compacts) await run(leader().snapshot());
  await settle();
  wipe(id);
  await start(id);
  await world.runUntil(() => node(id).status().files?.isComplete === true);
  expect(listCopies(id).filter((path) => !path.endsWith(".tmp"))).toHaveLength(3);
});

it("is incomplete after a start until it holds the staged files too", async () => {
  const { leader, follower, world, powerCycle, node } = await startFiles({ options: slowCopies });
  const { id } = follower();
  void leader().files.put("f", large);
  await world.runFor(1_000);
  await powerCycle([id]);
  await world.runFor(5_000);
  expect(node(id).status().files).toMatchObject({ count: 0, missingCount: 1, isComplete: false });
});

it("serves and repairs a file although every copy has a flipped bit", async () => {
  const { run, leader, settle, getProcess, listCopies, world, nodes } = await startFiles();
  await run(leader().files.put("f", large));
  await settle();
  const [path] = listCopies(1) as [string];
  const intact = sha256(getProcess(1).disk.readDurable(path) as Uint8Array);
  for (const id of [1, 2, 3]) getProcess(id).disk.flipByte(path, (id - 1) * mib + 10, 1);
  expect(sha256(await run(readAll(nodes[0]?.files as never, "f")))).toBe(sha256(large));
  expect(nodes[0]?.status().files?.isComplete).toBe(false);
  // The scrub finds the damage that no read has met.
  await world.runFor(65_000);
  for (const id of [1, 2, 3])
    expect(sha256(getProcess(id).disk.readDurable(path) as Uint8Array)).toBe(intact);
});

it("reports a file as lost until it is put again, but not while a member is down", async () => {
  const { run, leader, follower, settle, getProcess, listCopies, world, crash, start } =
    await startFiles();
  await run(leader().files.put("f", small));
  await settle();
  for (const id of [1, 2, 3]) getProcess(id).disk.flipByte(listCopies(id)[0] as string, 0, 1);
  const { id } = follower();
  crash(id);
  const open = () => run(leader().files.open("f"));
  await expect(open()).rejects.toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
  await start(id);
  await expect(open()).rejects.toMatchObject({
    code: "OCTOPII_CORE_FILE_LOST",
    message: expect.stringContaining('the file "f"'),
  });
  await world.runFor(3_000);
  expect(leader().status().files).toMatchObject({ lostCount: 1, isComplete: false });
  await run(leader().files.put("f", small));
  await settle();
  expect(await run(readAll(follower().files, "f"))).toEqual(small);
});

it("finishes a put across a change of leaders, and reads stale without a quorum", async () => {
  const { run, leader, follower, world, crash, nodes } = await startFiles({ options: slowCopies });
  const { id, files } = follower();
  const put = files.put("f", medium);
  await world.runFor(500);
  crash(leader().id);
  await run(put);
  crash(...nodes.map((node) => node.id).filter((other) => other !== id));
  expect(sha256(await run(readAll(files, "f", { consistency: "stale" })))).toBe(sha256(medium));
  await expect(run(files.put("g", medium))).rejects.toMatchObject({ outcome: "failed" });
});

it("runs beside the commands of a typed machine", async () => {
  const counter = defineStateMachine({
    name: "counter",
    state: { count: 0 },
    commands: { add: (state) => ++state.count },
    queries: {},
  });
  const { run, follower } = await startFiles({}, () => counter.create());
  const node = follower();
  const calls = [1, 2, 3].flatMap((at) => [
    node.files.put(`${at}`, small),
    counter.client(node).add(),
  ]);
  expect(await run(Promise.all<unknown>(calls))).toMatchObject([{}, 1, {}, 2, {}, 3]);
});

it("applies file entries while it is halted", async () => {
  const poisoned = new Set<number>();
  let created = 0;
  const createMachine = (): StateMachine => {
    const id = ++created;
    return {
      apply(command) {
        if (poisoned.has(id)) throw new Error("poisoned");
        return command;
      },
      query: (request) => request,
      reset: () => undefined,
    };
  };
  const { run, leader, follower, settle, world, countCopies } = await startFiles({}, createMachine);
  await run(leader().files.put("before", small));
  const halted = follower();
  poisoned.add(halted.id);
  await run(leader().propose(small));
  await run(leader().files.put("after", small));
  await settle();
  expect(halted.status()).toMatchObject({ halted: {}, files: { count: 2 } });
  await world.runFor(2_000);
  expect(countCopies()).toEqual([2, 2, 2]);
});

it("resumes from a checkpoint, with the catalog of the snapshot and the log", async () => {
  const checkpoints = new Map<string, Uint8Array>();
  let resets = 0;
  let created = 0;
  const createMachine = (): StateMachine => {
    const key = String(created++ % 3);
    return {
      apply: (command) => command,
      query: (request) => request,
      snapshot: () => [],
      restore: async () => void resets++,
      reset: () => void resets++,
      persistence: {
        open: async () => checkpoints.get(key) ?? null,
        persist: async (checkpoint) => void checkpoints.set(key, checkpoint),
        close: async () => undefined,
      },
    };
  };
  const cluster = await startFiles({}, createMachine);
  const { run, leader, nodes, settle, world, powerCycle, countCopies } = cluster;
  for (const name of ["deleted", "in the snapshot"]) await run(leader().files.put(name, small));
  await settle();
  await run(Promise.all(nodes.map((node) => node.snapshot())));
  await run(leader().files.put("in the log", small));
  await run(leader().files.delete("deleted"));
  await world.runFor(2_000);
  expect(Buffer.from(checkpoints.get("0") as Uint8Array).includes("in the")).toBe(false);
  resets = 0;
  await powerCycle([1, 2, 3]);
  await world.runFor(3_000);
  for (const { files } of nodes)
    expect(await run(files.list())).toMatchObject([
      { name: "in the log" },
      { name: "in the snapshot" },
    ]);
  expect([resets, countCopies()]).toEqual([0, [2, 2, 2]]);
});

it("ends a running put when its node closes, and leaves no open file", async () => {
  const { run, leader, world, getProcess, listCopies } = await startFiles();
  const node = leader();
  async function* source() {
    yield large;
    await new Promise(() => undefined);
  }
  const refused = node.files.put("f", source()).catch((error: unknown) => error);
  await world.runFor(500);
  await run(node.close());
  expect(await refused).toMatchObject({ code: "OCTOPII_CLOSED" });
  expect([listCopies(node.id), getProcess(node.id).disk.openFiles]).toEqual([[], 0]);
});

it("has removed a deleted file when a purge resolves", async () => {
  const { run, connect, node, listCopies } = await startFiles();
  await run(node(1).files.put("f", medium));
  await run(node(1).files.delete("f"));
  await run(connect("admin").purgeLogAt("n1:7000"));
  expect(listCopies(1)).toEqual([]);
});

it("continues a copy after a short outage, without starting over", async () => {
  const { run, leader, world } = await startFiles({ options: slowCopies });
  const { id, files } = leader();
  const put = files.put("f", large, { timeoutMs: 8_000 });
  await world.runFor(15_000);
  world.network.isolate(`n${id}`);
  await world.runFor(3_000);
  world.network.heal();
  expect(await run(put)).toMatchObject({ checksum: sha256(large) });
});

it.each([
  [false, true],
  [true, false],
])("tells a resent delete whether it removed the file (rival: %s)", async (hasRival, expected) => {
  const { run, leader, follower, world, settle } = await startFiles();
  const [first, second] = [leader(), follower()];
  await run(first.files.put("f", small));
  await settle();
  // The follower has looked the file up, but its entry has yet to leave.
  world.network.configureLink(`n${second.id}`, `n${first.id}`, { minDelayMs: 50 });
  const resent = second.files.delete("f", { timeoutMs: 30_000 });
  await world.runFor(70);
  world.network.cut(`n${first.id}`, `n${second.id}`);
  if (hasRival) expect(await run(first.files.delete("f"))).toBe(true);
  await world.runFor(3_000);
  expect(await run(first.files.stat("f"))).toBeUndefined();
  world.network.heal();
  expect(await run(resent)).toBe(expected);
});

it("opens past a paused member, and ends at its deadline if all are paused", async () => {
  const cluster = await startFiles({ options: { minFreeBytes: mib } });
  const { run, leader, follower, nodes, world, getProcess } = cluster;
  const full = follower();
  getProcess(full.id).disk.configure({ capacityBytes: 3.5 * mib });
  await run(leader().files.put("f", large));
  await world.runFor(200);
  const options = { consistency: "stale", timeoutMs: 200 } as const;
  getProcess(leader().id).pause();
  (await run(full.files.open("f", options))).destroy();
  for (const { id } of nodes) if (id !== full.id) getProcess(id).pause();
  let outcome: unknown;
  full.files.open("f", options).catch((error) => (outcome = error));
  await world.runFor(250);
  expect(outcome).toMatchObject({ message: expect.stringContaining("No member delivered") });
});

it("opens from a member that needs more than half of timeoutMs", async () => {
  const { run, leader, follower, nodes, world, getProcess, settle, listCopies } =
    await startFiles();
  const { id, files } = follower();
  await run(leader().files.put("f", large));
  await settle();
  const start = mib + mib / 2;
  getProcess(id).disk.flipByte(listCopies(id)[0] as string, start, 1);
  for (const other of nodes.filter((node) => node.id !== id))
    world.network.configureLink(`n${other.id}`, `n${id}`, { minDelayMs: 240 });
  const options = { consistency: "stale", timeoutMs: 400, start, end: start + 9 } as const;
  expect(await run(readAll(files, "f", options))).toEqual(large.subarray(start, start + 10));
});

it("ends a client's open at its deadline if its node is paused", async () => {
  const { run, node, connect, world, getProcess } = await startFiles();
  await run(node(1).files.put("f", small));
  const { files } = connect("admin");
  await run(files.stat("f"));
  for (const id of [1, 2, 3]) getProcess(id).pause();
  let outcome: unknown;
  files.open("f", { timeoutMs: 200 }).catch((error) => (outcome = error));
  await world.runFor(250);
  expect(outcome).toMatchObject({ code: "OCTOPII_TIMEOUT" });
});
