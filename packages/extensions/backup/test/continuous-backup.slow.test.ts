import { noopLogger } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore, readEnvironment } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { MemoryDestination } from "../../../../tools/suite/memory-destination.js";
import { createCluster, getSystem } from "../../../../tools/suite/simulated-cluster.js";
import { withWrites } from "../../../../tools/suite/writes.js";
import { continuousBackup } from "../src/index.js";
import { readBackups } from "./support/backups.js";
import { start } from "./support/start-cluster.js";

const invalid = (message: string) => ({
  code: "OCTOPII_CORE_BACKUP_INVALID",
  message: expect.stringContaining(message),
});

describe("a continuous backup", () => {
  it("is at most 5 s behind, is written once, and is quiet when the cluster is", async () => {
    const { world, nodes, destination, write, replay, acknowledged, now } = await start();
    await write(5);
    expect((await replay()).rows).toEqual(acknowledged);
    const puts = [...destination.puts];
    expect(new Set(puts).size).toBe(puts.length);
    expect(destination.find("/snapshots/")).toHaveLength(1);
    await world.runFor(20_000);
    expect(destination.puts).toEqual(puts);
    for (const node of nodes) expect(node.status().lastBackupAt).toBeGreaterThan(now() - 1_000);
  });

  it("restores a time, without any later write", async () => {
    const { world, run, leader, write, replay, acknowledged, now } = await start();
    await write();
    await run(keyValueClient(leader()).put("key 0", Buffer.from("changed")));
    await world.runFor(200);
    const time = now();
    await run(keyValueClient(leader()).delete("key 0"));
    await world.runFor(5_000);
    expect((await replay({ time })).rows).toEqual(new Map(acknowledged).set("key 0", "changed"));
    expect((await replay()).rows.has("key 0")).toBe(false);
    await expect(replay({ time: time - 60_000 })).rejects.toMatchObject(invalid("starts later"));
    await expect(replay({ revision: 1_000 })).rejects.toMatchObject(invalid("ends before"));
  });

  it("leaves out an entry that an operator has skipped", async () => {
    const create = () => {
      const machine = keyValueStore();
      const apply: typeof machine.apply = (command, context) => {
        if (command.length === 1) throw new Error("poison");
        return machine.apply(command, context);
      };
      return { ...machine, apply };
    };
    const destination = new MemoryDestination();
    const cluster = withWrites(createCluster(create, { options: { backup: { destination } } }));
    const { world, run, leader } = cluster;
    await cluster.start();
    await cluster.write(1);
    await world.runUntil(() => leader().status().lastBackupAt !== null);
    await run(
      leader()
        .propose(Buffer.from("x"))
        .catch(() => undefined),
    );
    await run(leader().skipEntry(leader().status().halted?.index ?? 0));
    await cluster.write(1);
    await world.runFor(5_000);
    const machine = create();
    await readBackups(cluster, destination).replay({ createStateMachine: () => machine });
    expect(machine.entries().map(([key]) => key)).toEqual(["key 0", "key 1"]);
  });

  it.each([
    ["fails", () => Promise.reject(new Error("503 Slow Down")), "503 Slow Down"],
    ["hangs", () => new Promise<void>(() => undefined), "behind"],
  ])("raises an alarm and keeps the log while the destination %s", async (_, fault, cause) => {
    const cluster = await start({}, { trailingEntries: 0 });
    const { world, run, leader, destination, write, getAlarms, now } = cluster;
    await write();
    destination.before = fault;
    const failedAt = now();
    await write(3);
    for (const node of cluster.nodes) await run(node.snapshot());
    await world.runUntil(() => getAlarms().length > 0);
    expect(getAlarms()).toEqual([{ type: "backupLate", message: expect.stringContaining(cause) }]);
    expect(leader().status().lastBackupAt).toBeLessThan(failedAt + 200);
    destination.before = () => undefined;
    await cluster.crashLeader();
    await write();
    expect(getAlarms()).toEqual([]);
    expect((await cluster.list())[0]?.ranges).toHaveLength(1);
    expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
  });

  it("gives up the log beyond maxCatchUpBytes, and reports the gap", async () => {
    const cluster = await start({}, { trailingEntries: 0, tuning: { maxCatchUpBytes: 0 } });
    const { world, run, leader, destination, write, replay } = cluster;
    await write();
    destination.before = () => Promise.reject(new Error("down"));
    await write(3);
    const index = await run(leader().snapshot());
    await world.runUntil(() => leader().status().compactedIndex === index);
    destination.before = () => undefined;
    await write();
    await world.runFor(10_000);
    const [first, second] = (await cluster.list())[0]?.ranges ?? [];
    expect(second?.from.index).toBeGreaterThanOrEqual(index);
    expect((await replay()).rows).toEqual(cluster.acknowledged);
    expect(await replay({ start: { revision: 0 } })).toMatchObject({
      rows: cluster.acknowledged,
      problems: [expect.stringContaining("the log is missing")],
    });
    await expect(replay({ revision: index - 1 })).rejects.toMatchObject({
      ...invalid("the log is missing"),
      details: { lastGood: first?.to },
    });
  });

  it.each(["missing", "damaged"])("names the last good moment before a %s object", async (how) => {
    const { destination, write, replay, acknowledged } = await start();
    await write(2);
    const [good, rows] = [await replay(), new Map(acknowledged)];
    await write(2);
    const name = destination.find("/log/").at(-1) as string;
    await write(2);
    if (how === "missing") destination.objects.delete(name);
    else destination.objects.get(name)?.fill(7, 30, 31);
    await expect(replay()).rejects.toMatchObject(invalid(`moment is revision ${good.revision} at`));
    expect((await replay({ revision: good.revision })).rows).toEqual(rows);
  });

  it("uploads the last writes when a single node closes", async () => {
    const cluster = await start({}, { size: 1 });
    await cluster.run(keyValueClient(cluster.leader()).put("last", Buffer.from("write")));
    await cluster.run(cluster.leader().close());
    expect((await cluster.replay()).rows.get("last")).toBe("write");
  });

  it("uploads a write when a single node closes directly after its start", async () => {
    const cluster = await start({}, { size: 1 });
    await cluster.powerCycle([1]);
    await cluster.run(keyValueClient(cluster.leader()).put("last", Buffer.from("write")));
    await cluster.run(cluster.leader().close());
    expect((await cluster.replay()).rows.get("last")).toBe("write");
  });

  it("starts a history with the current state, not with an old snapshot", async () => {
    const cluster = withWrites(createCluster(keyValueStore, { size: 1 }));
    await cluster.start();
    await cluster.write(1);
    await cluster.run(cluster.leader().snapshot());
    await cluster.write(3);
    const destination = new MemoryDestination();
    await cluster.startNode(1, { options: { backup: { destination } } });
    await cluster.world.runUntil(() => destination.find("histories/").length > 0);
    expect((await readBackups(cluster, destination).replay()).rows).toEqual(cluster.acknowledged);
  });

  it("is not hidden by a start on an empty disk", async () => {
    const cluster = await start({ retentionMs: 60_000 }, { size: 1 });
    const { history } = await cluster.replay();
    const image = cluster.image(1);
    cluster.wipe(1);
    await cluster.start(1);
    await cluster.world.runFor(3_000);
    cluster.crash(1);
    cluster.getProcess(1).disk.restore(image);
    await cluster.start(1);
    await cluster.write(1);
    await cluster.world.runFor(5_000);
    expect(cluster.getAlarms()[0]?.message).toContain("newer history");
    await expect(cluster.replay()).rejects.toMatchObject(invalid("two clusters"));
    expect((await cluster.replay({ history })).rows).toEqual(cluster.acknowledged);
  });

  it.each(["/log/", "/parts/", "/"])(
    "starts again after losing the objects with %s",
    async (part) => {
      const cluster = await start({ retentionMs: 100_000 });
      await cluster.write(2);
      for (const name of cluster.destination.find(part)) cluster.destination.objects.delete(name);
      await cluster.world.runFor(15_000);
      expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
      expect(cluster.getAlarms()).toEqual([]);
    },
  );

  it.each([3_600_000, -3_600_000])("ignores a leader's clock that is off by %i ms", async (ms) => {
    const { world, leaderProcess, write, replay, acknowledged, now } = await start();
    await write();
    const [time, rows] = [now(), new Map(acknowledged)];
    leaderProcess().stepWallClock(ms);
    await world.runFor(2_000);
    await write();
    leaderProcess().stepWallClock(-ms);
    expect((await replay({ time })).rows).toEqual(rows);
    expect((await replay({ time: now() })).rows).toEqual(acknowledged);
  });

  it("takes no extra snapshots on a leader whose clock is days ahead", async () => {
    const { world, leaderProcess, write, destination } = await start();
    leaderProcess().stepWallClock(2 * 86_400_000);
    await world.runFor(2_000);
    await write();
    expect(destination.find("/snapshots/")).toHaveLength(1);
  });

  it("does not end a restore at a write that a wrong clock has dated ahead", async () => {
    const { leaderProcess, write, replay, now } = await start({}, { size: 1 });
    for (const ms of [3_600_000, -3_600_000]) {
      leaderProcess().stepWallClock(ms);
      await write();
    }
    await expect(replay({ time: now() })).rejects.toMatchObject(invalid("clock was wrong"));
  });

  it("refuses a time if a restart has lost the time of the next write", async () => {
    const cluster = await start({}, { size: 1 });
    await cluster.run(keyValueClient(cluster.leader()).put("last", Buffer.from("write")));
    const time = cluster.now() + 1_000;
    await cluster.powerCycle([1], 60_000);
    await cluster.world.runFor(5_000);
    await expect(cluster.replay({ time })).rejects.toMatchObject(invalid("a restart has lost"));
  });

  it("detects a disk that was rolled back after the log has expired", async () => {
    const cluster = await start({ retentionMs: 20_000 }, { size: 1 });
    const image = cluster.image(1);
    await cluster.write(3);
    await cluster.world.runFor(40_000);
    const rows = new Map(cluster.acknowledged);
    cluster.crash(1);
    cluster.getProcess(1).disk.restore(image);
    await cluster.start(1);
    await cluster.write(10);
    await cluster.powerCycle([1]);
    await cluster.write(1);
    expect(cluster.getAlarms()[0]?.message).toContain("rolled back");
    expect((await cluster.replay()).rows).toEqual(rows);
  });

  it("does not mix the log of a disk that was rolled back into the history", async () => {
    const cluster = await start({}, { size: 1 });
    const image = cluster.image(1);
    await cluster.write(3);
    const rows = new Map(cluster.acknowledged);
    cluster.crash(1);
    cluster.getProcess(1).disk.restore(image);
    await cluster.start(1);
    await cluster.write(10);
    expect(cluster.getAlarms()[0]?.message).toContain("rolled back");
    expect((await cluster.replay()).rows).toEqual(rows);
  });

  it.each([
    null,
    {},
    "",
    "ftp://host",
    { directory: "/b" },
    { destination: "/b", restoreIfEmpty: true },
  ])("rejects the option %j", (value) => {
    const create = () =>
      createCluster(keyValueStore).create(1, { options: { backup: value as never } });
    expect(create).toThrow(expect.objectContaining({ code: "OCTOPII_CORE_CONFIGURATION_INVALID" }));
  });

  it("names the package if a node has the option but not the dependency", () => {
    const options = { ...createCluster(keyValueStore).getOptions(1), backup: "/b" };
    const create = () =>
      createNode({ ...options, certificates: "/c" }, { stateMachine: keyValueStore() });
    expect(create).toThrow("npm install @octopii/backup");
  });

  it("needs a state machine with snapshots", () => {
    const { apply, query } = keyValueStore();
    const cluster = createCluster(() => ({ apply, query }), { options: { backup: "/b" } });
    expect(() => cluster.create(1)).toThrow("backup needs a state machine with snapshot()");
  });

  it("combines OCTOPII_BACKUP with the other variables", () => {
    const variables = { OCTOPII_BACKUP_MAX_LAG_MS: "1000", OCTOPII_BACKUP: "2030" };
    expect(readEnvironment({ variables }).backup).toEqual({ destination: "2030", maxLagMs: 1_000 });
  });
});

describe("retention", () => {
  const retentionMs = 20_000;

  it("keeps every moment of the period, and always the newest state", async () => {
    const { world, destination, write, replay, acknowledged, now } = await start({ retentionMs });
    const [first] = destination.find("/parts/");
    const states: [number, Map<string, string>][] = [];
    for (let round = 0; round < 8; round++) {
      await write();
      states.push([now(), new Map(acknowledged)]);
    }
    for (const [time, rows] of states.slice(-4))
      expect((await replay({ time })).rows).toEqual(rows);
    expect(destination.find("/parts/")).not.toContain(first);
    await world.runFor(2 * retentionMs);
    expect([destination.find("/log/").length, destination.find("/parts/").length]).toEqual([0, 1]);
    expect((await replay()).rows).toEqual(acknowledged);
  });

  it("deletes nothing early after a single node's clock has stepped forward", async () => {
    const cluster = await start({ retentionMs: 100_000 }, { size: 1 });
    await cluster.write(1);
    const [time, rows] = [cluster.now(), new Map(cluster.acknowledged)];
    await cluster.write(1);
    cluster.leaderProcess().stepWallClock(30 * 86_400_000);
    await cluster.world.runFor(25_000);
    expect((await cluster.replay({ time })).rows).toEqual(rows);
  });

  it("replaces no snapshot with one that a majority has not confirmed", async () => {
    const { world, destination, digests, write } = await start({ retentionMs });
    const good = destination.find("/snapshots/");
    digests.set(1, "one").set(2, "two");
    await write();
    await world.runFor(2 * retentionMs);
    expect(destination.find("/snapshots/")).toEqual([...good, expect.stringMatching(/0\.\d+$/)]);
    digests.clear();
    await write();
    await world.runFor(2 * retentionMs);
    expect(destination.find("/snapshots/")).toEqual([expect.stringMatching(/1\.\d+$/)]);
  });

  it("uses an older snapshot in place of a damaged one, and reports that", async () => {
    const { world, destination, write, replay, acknowledged } = await start({ retentionMs });
    await write();
    await world.runUntil(() => destination.find("/snapshots/").length === 2);
    destination.objects.get(destination.find("/parts/")[1] as string)?.fill(7, 200, 210);
    expect(await replay()).toMatchObject({ rows: acknowledged, problems: [expect.any(String)] });
  });
});

describe("restoreIfEmpty", () => {
  const startSingle = () => start({ restoreIfEmpty: true }, { size: 1 });

  /** Starts node 1 on another host with an empty disk. */
  function startOther({ world, run, getOptions }: Awaited<ReturnType<typeof start>>, more = {}) {
    const host = world.process("other", { identity: { name: "n1", cluster: "test", nodeId: 1 } });
    const members = [{ id: 1, address: "other:7000" }];
    const node = createNode(
      { ...getOptions(1), members, ...more },
      {
        ...getSystem(host),
        fileSystem: host.fileSystem,
        logger: noopLogger,
        stateMachine: keyValueStore(),
        continuousBackup,
      },
    );
    return run(node.start());
  }

  it("brings a node back on a new disk, each time from the newest history", async () => {
    const cluster = await startSingle();
    for (const _ of [1, 2]) {
      await cluster.write(2);
      cluster.wipe(1);
      await cluster.start(1);
      await cluster.expectAllWrites(1);
    }
    await cluster.write(1);
    expect(await cluster.list()).toHaveLength(3);
    expect(cluster.image(1).has("/data/restoring.backup")).toBe(false);
  });

  it.each(["/data/snapshots/", "/data/node.json"])(
    "starts over after a crash at %s",
    async (path) => {
      const cluster = await startSingle();
      await cluster.write(2);
      cluster.wipe(1);
      const node = cluster.create(1);
      const { fileSystem } = cluster.getProcess(1);
      const open = fileSystem.open.bind(fileSystem);
      let isReached = false;
      fileSystem.open = (name, options) => {
        isReached ||= name.startsWith(path) && options.mode === "create";
        return isReached ? new Promise(() => undefined) : open(name, options);
      };
      void node.start();
      await cluster.world.runUntil(() => isReached);
      await cluster.powerCycle([1]);
      await cluster.expectAllWrites(1);
    },
  );

  it("stops the node that it supersedes, also after a restart", async () => {
    const cluster = await startSingle();
    await cluster.write(1);
    await startOther(cluster);
    await cluster.world.runFor(11_000);
    expect(cluster.node(1).status().role).toBe("stopped");
    cluster.crash(1);
    let requests = 0;
    cluster.destination.before = () =>
      ++requests < 3 ? Promise.reject(new Error("503 Slow Down")) : cluster.sleep(500);
    await expect(cluster.start(1)).rejects.toThrow("Node 1 is superseded");
  });

  it("stops a superseded node at its first write, without waiting for the upload", async () => {
    const cluster = await startSingle();
    await cluster.write(1);
    await cluster.world.runFor(10_000);
    await cluster.destination.put(
      `${cluster.leader().clusterId}/state/superseded`,
      Buffer.from(""),
    );
    await cluster.run(keyValueClient(cluster.leader()).put("lost", Buffer.from("write")));
    await cluster.world.runFor(300);
    expect(cluster.node(1).status().role).toBe("stopped");
  });

  it.each([
    ["fails", () => Promise.reject(new Error("503 Slow Down"))],
    ["hangs", () => new Promise<void>(() => undefined)],
  ])("delays a restart by at most 3 s while the destination %s", async (_, fault) => {
    const cluster = await startSingle();
    cluster.crash(1);
    cluster.destination.before = fault;
    const crashedAt = cluster.world.now();
    await cluster.start(1);
    expect(cluster.world.now() - crashedAt).toBeLessThan(3_100);
    expect(cluster.logs.join()).toContain("starting anyway");
    await cluster.write(1);
  });

  it("refuses a history that is still being written", async () => {
    const cluster = await startSingle();
    await cluster.run(keyValueClient(cluster.leader()).put("new", Buffer.from("write")));
    await expect(startOther(cluster)).rejects.toMatchObject(invalid("still writing"));
    expect(cluster.destination.find("superseded")).toEqual([]);
    const { fileSystem } = cluster.world.process("other");
    expect(await cluster.run(fileSystem.readDirectory("/data"))).not.toContain("restoring.backup");
  });

  it("lets only one of two new nodes take over", async () => {
    const cluster = await startSingle();
    await cluster.write(1);
    cluster.wipe(1);
    void cluster.create(1).start();
    await cluster.world.runFor(1_000);
    await expect(startOther(cluster)).rejects.toMatchObject(invalid("another node"));
  });

  it("refuses a history with other members", async () => {
    const cluster = await start();
    const backup = { destination: cluster.destination, restoreIfEmpty: true };
    await expect(startOther(cluster, { backup })).rejects.toMatchObject(invalid("members 1, 2, 3"));
    expect(cluster.destination.find("superseded")).toEqual([]);
  });

  it("can be closed while the destination hangs", async () => {
    const cluster = await startSingle();
    cluster.wipe(1);
    cluster.destination.before = () => new Promise(() => undefined);
    const node = cluster.create(1);
    const started = node.start().catch((error: unknown) => error);
    await cluster.world.runFor(1_000);
    await cluster.run(node.close());
    expect(await started).toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("refuses a destination that cannot be read, or a directory that is missing", async () => {
    const cluster = await startSingle();
    cluster.wipe(1);
    cluster.destination.before = () => Promise.reject(new Error("403 Forbidden"));
    await expect(cluster.start(1)).rejects.toMatchObject(invalid("403 Forbidden"));
    const options = { backup: { destination: "/mnt", restoreIfEmpty: true } };
    await expect(cluster.startNode(1, { options })).rejects.toMatchObject(invalid("ENOENT"));
  });
});
