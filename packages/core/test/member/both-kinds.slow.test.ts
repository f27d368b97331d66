import { describe, expect, it } from "vitest";
import { createMembers, kinds } from "./either-kind.ts";

const membersMismatch = (text: string) => ({
  code: "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH",
  message: expect.stringContaining(text),
});

describe.each(kinds)("a member of %s()", (kind) => {
  /** Starts a cluster of these nodes, and writes once. */
  async function startCluster(ids: number[]) {
    const cluster = createMembers(kind);
    for (const id of ids) await cluster.start(id, ids);
    expect(await cluster.write()).toEqual([1]);
    return cluster;
  }

  async function grow({ start, findLeaders, run, node }: ReturnType<typeof createMembers>) {
    await start(1);
    await findLeaders();
    for (const id of [2, 3]) {
      await start(id, [1, 2, 3], true);
      await run(node(1).add(id));
    }
  }

  async function startGrown() {
    const cluster = await startCluster([1]);
    await grow(cluster);
    return cluster;
  }

  it("quarantines a corrupt log, and votes again after the repair", async () => {
    const { corrupt, start, crash, write, disk, node } = await startCluster([1, 2, 3]);
    expect(await write()).toEqual([2]);
    corrupt(2);
    await start(2);
    expect(node(2).isRecovering()).toBe(true);
    expect(disk(2).listDirectory("/data/quarantine/1/log")).not.toEqual([]);
    expect(await write()).toEqual([3]);
    crash(1);
    expect(await write()).toEqual([4]);
  });

  it("elects no outdated leader after it has lost the end of its log", async () => {
    const { world, start, crash, write, disk, run } = await startCluster([1, 2, 3]);
    const isLog = ([path]: [string, unknown]) => path.startsWith("/data/log/0");
    const oldLog = [...disk(2).durableImage()].filter(isLog);
    crash(3);
    expect(await write()).toEqual([2]);
    await world.runFor(3_000);
    // The node never fsyncs this file, but the kernel has written it back by now.
    const { fileSystem } = world.process("n2");
    const applied = await run(fileSystem.open("/data/applied", { mode: "readWrite" }));
    await run(applied.sync());
    await run(fileSystem.syncDirectory("/data"));
    for (const id of [1, 2]) crash(id);
    const others = [...disk(2).durableImage()].filter((file) => !isLog(file));
    disk(2).restore(new Map([...others, ...oldLog]));
    for (const id of [2, 3]) await start(id);
    expect(await write()).toEqual([]);
    await start(1);
    expect(await write()).toEqual([3]);
  });

  it("accepts no second member while it lists only itself", async () => {
    const { run, node, write } = await startCluster([1]);
    await expect(run(node(1).add(2))).rejects.toThrow("List node 2 in members too, and restart");
    expect(await write()).toEqual([2]);
  });

  it("creates no second cluster after its disk is wiped, however long it is cut off", async () => {
    const { world, wipe, start, crash, write } = await startGrown();
    wipe(1);
    world.network.isolate("n1");
    await start(1);
    await world.runFor(60_000);
    expect(await write()).toEqual([2]);
    world.network.heal();
    expect(await write()).toEqual([3]);
    crash(2);
    expect(await write()).toEqual([4]);
  });

  it.each([false, true])("refuses a list of one after growing (snapshot: %s)", async (compacts) => {
    const { start, run, node, write, crash } = await startGrown();
    if (compacts) await run(node(1).snapshot());
    const remedy = "List node 2 (n2:7000) and node 3 (n3:7000) in members";
    await expect(start(1, [1])).rejects.toMatchObject(membersMismatch(remedy));
    await expect(start(2, [2])).rejects.toMatchObject(membersMismatch("node 1"));
    crash(3);
    for (const id of [1, 2]) await start(id);
    expect(await write()).toEqual([2]);
  });

  it("stops with a list of one when a leader repairs its quarantined directory", async () => {
    const { start, corrupt, node, write } = await startGrown();
    corrupt(1);
    await start(1, [1]);
    expect(await write()).toEqual([2]);
    expect(await write()).toEqual([3]);
    expect(node(1).isStopped()).toBe(true);
  });

  it.each([false, true])(
    "starts alone or with join after shrinking (snapshot: %s)",
    async (compacts) => {
      const { start, run, node, write, crash } = await startGrown();
      for (const id of [2, 3]) {
        await run(node(1).remove(id));
        crash(id);
      }
      if (compacts) await run(node(1).snapshot());
      await start(1, [1]);
      expect(await write()).toEqual([2]);
      await start(1, [1, 2], true);
      expect(await write()).toEqual([3]);
    },
  );

  it("starts alone after a forced recovery", async () => {
    const { start, recover, write, crash } = await startGrown();
    for (const id of [2, 3]) crash(id);
    await recover(1);
    await start(1, [1]);
    expect(await write()).toEqual([2]);
  });

  it("keeps its initial voters if its list grows after a crash in the first start", async () => {
    for (let crashAtMs = 0; crashAtMs < 40; crashAtMs += 2) {
      const { world, start, write, logs } = createMembers(kind);
      await start(1, [1]);
      await world.runUntil(() => logs.some((line) => line.includes("Created a new cluster")));
      await world.runFor(crashAtMs);
      await start(1);
      expect(await write(), `${crashAtMs} ms`).toEqual([1]);
    }
  });

  it("refuses join with a list of one, and waits if join is forgotten", async () => {
    const { world, start, write } = await startCluster([1, 2, 3]);
    await expect(start(4, [4], true)).rejects.toThrow("current members");
    world.network.isolate("n4");
    await start(4, [1, 2, 3, 4]);
    expect(await write()).toEqual([2]);
  });

  it("refuses join on a cluster that it created alone, and keeps that data", async () => {
    const { start, write } = await startCluster([4]);
    await expect(start(4, [1, 4], true)).rejects.toMatchObject(membersMismatch("created alone"));
    await start(4, [4]);
    expect(await write()).toEqual([2]);
  });

  it("joins if it connected before the cluster was created", async () => {
    const { start, findLeaders, run, node, write } = createMembers(kind);
    await start(3, [1, 2, 3], true);
    await start(1, [1, 2]);
    await findLeaders();
    await start(2, [1, 2]);
    const [leader = 0] = await findLeaders();
    await run(node(leader).add(3));
    await run(node(leader).remove(leader));
    expect(await write()).toEqual([1]);
  });

  it("reports another cluster with its name on both sides, until that one stops", async () => {
    const { world, start, wipe, crash, node, write, logs } = await startGrown();
    wipe(1);
    world.network.isolate("n1");
    logs.length = 0;
    await start(1, [1]);
    expect(await write()).toEqual([2, 1]);
    expect(logs).toContain("1 Created a new cluster, because no listed member has data");
    // In its first minute, the new cluster would stop at the contact.
    await world.runFor(60_000);
    world.network.heal();
    expect(await write()).toEqual([3, 2]);
    await world.runFor(40_000);
    for (const id of [1, 2, 3]) expect(node(id).seesOtherCluster()).toBe(true);
    crash(1);
    await world.runFor(32_000);
    for (const id of [2, 3]) expect(node(id).seesOtherCluster()).toBe(false);
  });

  it("reports the others if its directory is a copy from before the growth", async () => {
    const cluster = await startCluster([1]);
    await cluster.world.runFor(60_000);
    const copy = cluster.disk(1).durableImage();
    await grow(cluster);
    cluster.crash(1);
    cluster.disk(1).restore(copy);
    await cluster.start(1);
    await cluster.findLeaders();
    expect(cluster.node(1).seesOtherCluster()).toBe(true);
  });

  it("forgets the cluster of an unlisted peer at a restart, if it got no entries", async () => {
    const { start, crash, wipe, findLeaders, write, node } = await startCluster([1, 2, 3]);
    for (const id of [1, 3]) crash(id);
    wipe(2);
    await start(9, [9]);
    await findLeaders();
    await start(2);
    await start(9, [2, 9]);
    await findLeaders();
    crash(9);
    for (const id of [1, 3]) await start(id);
    await findLeaders();
    expect(node(2).seesOtherCluster()).toBe(true);
    await start(2);
    expect(await write()).toEqual([2]);
    crash(1);
    expect(await write()).toEqual([3]);
  });

  it("warns while it waits to be added", async () => {
    const { start, findLeaders, logs } = await startCluster([1, 2, 3]);
    await start(4, [1, 2, 3, 4], true);
    await findLeaders();
    expect(logs).toContainEqual(expect.stringMatching(/^4 .*(addVoter|members add)/));
  });

  it("refuses the directory of the other kind of node", async () => {
    const { start, settings } = await startCluster([1]);
    settings.kind = kind === "createNode" ? "startRaftServer" : "createNode";
    await expect(start(1, [1])).rejects.toThrow("written by startRaftServer()");
  });
});
