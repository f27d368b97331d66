import { hideRaftLimits } from "@octopii/common";
import { createNode, keyValueClient, keyValueStore, readEnvironment } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { continuousBackup } from "../src/index.ts";
import { readBackups } from "./support/backups.ts";
import { start } from "./support/start-cluster.ts";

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
    const cluster = withWrites(
      createCluster(create, {
        dependencies: { continuousBackup },
        options: { backup: { destination } },
      }),
    );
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
    // The cause is known only after the retries of a request.
    await world.runFor(22_000);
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
    const cluster = await start(
      {},
      { trailingEntries: 0, tuning: hideRaftLimits({ maxCatchUpBytes: 0 }) },
    );
    const { world, run, leader, destination, write, replay } = cluster;
    await write();
    destination.before = () => Promise.reject(new Error("down"));
    // The request that is being retried holds its entries, so the gap follows them.
    await write();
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
    await cluster.world.runFor(500);
    const time = cluster.now();
    await cluster.run(cluster.leader().close());
    expect((await cluster.replay({ time })).rows.get("last")).toBe("write");
  });

  it("uploads a write when a single node closes directly after its start", async () => {
    const cluster = await start({}, { size: 1 });
    await cluster.powerCycle([1]);
    await cluster.run(keyValueClient(cluster.leader()).put("last", Buffer.from("write")));
    await cluster.run(cluster.leader().close());
    expect((await cluster.replay()).rows.get("last")).toBe("write");
  });

  it("starts a history with the current state, not with an old snapshot", async () => {
    const cluster = withWrites(
      createCluster(keyValueStore, { size: 1, dependencies: { continuousBackup } }),
    );
    await cluster.start();
    await cluster.write(1);
    await cluster.run(cluster.leader().snapshot());
    await cluster.write(3);
    const destination = new MemoryDestination();
    await cluster.startNode(1, { options: { backup: { destination } } });
    await cluster.world.runUntil(() => destination.find("histories/").length > 0);
    expect((await readBackups(cluster, destination).replay()).rows).toEqual(cluster.acknowledged);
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
    expect((await replay({ time: now() - 3_000 })).rows).toEqual(acknowledged);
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
    await expect(cluster.replay({ time })).rejects.toMatchObject(invalid("change of leader"));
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

  it.each([null, {}, "", "ftp://host", { directory: "/b" }])("rejects the option %j", (value) => {
    const create = () =>
      createCluster(keyValueStore).create(1, {
        dependencies: { continuousBackup },
        options: { backup: value as never },
      });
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
    const cluster = createCluster(() => ({ apply, query }), {
      dependencies: { continuousBackup },
      options: { backup: "/b" },
    });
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
      states.push([now() - 3_000, new Map(acknowledged)]);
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
    expect(destination.find("/snapshots/")).toEqual([...good, expect.stringMatching(/\.0+$/)]);
    digests.clear();
    await write();
    await world.runFor(2 * retentionMs);
    expect(destination.find("/snapshots/")).toEqual([expect.stringMatching(/\.0+1$/)]);
  });

  it("uses an older snapshot in place of a damaged one, and reports that", async () => {
    const { world, destination, write, replay, acknowledged } = await start({ retentionMs });
    await write();
    await world.runUntil(() => destination.find("/snapshots/").length === 2);
    destination.objects.get(destination.find("/parts/")[1] as string)?.fill(7, 200, 210);
    expect(await replay()).toMatchObject({ rows: acknowledged, problems: [expect.any(String)] });
  });
});
