import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import type { World } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { adminIdentity, createJoiningNode } from "../support/nodes.ts";

const mib = 1024 * 1024;
const value = new Uint8Array(100_000);
const noSpace = { code: "OCTOPII_NO_SPACE", outcome: "failed" };
const getAlarms = (node: Node): string[] => node.status().alarms.map(({ type }) => type);

async function fill(world: World, node: Node, count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await world.runUntilSettled(keyValueClient(node).put(`k${i}`, value));
}

/** Shrinks a node's disk so that `freeBytes` remain. */
async function leaveFree(world: World, node: Node, freeBytes: number): Promise<void> {
  await world.runFor(2_000);
  const capacityBytes = (node.status().disk?.directoryBytes ?? 0) + freeBytes;
  world.process(`n${node.id}`).disk.configure({ capacityBytes });
  await world.runFor(1_100);
}

it("reports the disk use in the status", async () => {
  const { world, leader } = await startCluster(keyValueStore, { options: { maxDataBytes: mib } });
  await fill(world, leader(), 3);
  await world.runFor(2_000);
  const { disk } = leader().status();
  expect(disk).toMatchObject({ dataBytes: 300_006, maxDataBytes: mib, totalBytes: 2 ** 40 });
  expect(disk?.directoryBytes).toBeGreaterThan(300_000);
  expect(disk?.freeBytes).toBe(2 ** 40 - (disk?.directoryBytes ?? 0));
});

describe("maxDataBytes", () => {
  it("rejects only growing commands, without retries, until data is deleted", async () => {
    const cluster = await startCluster(keyValueStore, {
      seed: 2,
      options: { maxDataBytes: 250_000 },
    });
    const { world, nodes, leader, follower } = cluster;
    const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
    await fill(world, leader(), 3);
    await world.runFor(1_100);
    expect(nodes.flatMap(getAlarms)).toEqual(Array(3).fill("quotaExceeded"));
    const { clock, scheduler, random, transport } = world.process("client", adminIdentity);
    const client = createClient(
      { addresses: members.map(({ address }) => address) },
      { clock, scheduler, random, transport },
    );
    for (const target of [leader(), follower(), client, await run(client.openSession())]) {
      const kv = keyValueClient(target);
      const start = world.now();
      await expect(run(kv.put("new", new Uint8Array(0)))).rejects.toMatchObject({
        ...noSpace,
        message: expect.stringContaining("Delete data, or raise maxDataBytes"),
      });
      expect(world.now() - start).toBeLessThan(100);
      await run(kv.put("k0", value));
      expect(await run(kv.get("k0"))).toHaveLength(value.length);
    }
    await run(client.transferLeadership(follower().id));
    await run(keyValueClient(client).delete("k0"));
    await world.runFor(1_100);
    expect(nodes.flatMap(getAlarms)).toEqual([]);
    await run(keyValueClient(client).put("new", value));
  });

  it("requires a state machine that reports its size", async () => {
    const create = () => ({ apply: () => value, query: () => value });
    await expect(startCluster(create, { seed: 3, options: { maxDataBytes: 1 } })).rejects.toThrow(
      "getDataBytes()",
    );
  });
});

describe("minFreeBytes", () => {
  it("does not advise deleting data if the state machine's deletes are refused too", async () => {
    const create = () => ({ apply: () => value, query: () => value });
    const options = { minFreeBytes: 50 * mib };
    const { run, world, leader } = await startCluster(create, { size: 1, options });
    await leaveFree(world, leader(), 10 * mib);
    await expect(run(leader().propose(value))).rejects.toThrow(
      "all commands are rejected. Free or add space on that node.",
    );
  });

  it("rejects growth on every node while one follower is low, until it has space or stops", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, {
      seed: 4,
      options: { minFreeBytes: 50 * mib },
    });
    const low = follower();
    const put = () => world.runUntilSettled(keyValueClient(leader()).put(`${world.now()}`, value));
    await put();
    await leaveFree(world, low, 10 * mib);
    expect([getAlarms(low), getAlarms(leader())]).toEqual([["diskLow"], []]);
    await expect(put()).rejects.toMatchObject({
      ...noSpace,
      message: expect.stringContaining(`Node ${low.id} has less free disk space`),
    });
    await leaveFree(world, low, 60 * mib);
    expect(getAlarms(low)).toEqual([]);
    await put();
    await leaveFree(world, low, 10 * mib);
    await expect(put()).rejects.toMatchObject(noSpace);
    await world.runUntilSettled(low.close());
    await world.runFor(6_000);
    await put();
  });

  it("treats a lack of inodes like a lack of bytes", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 8 });
    const low = follower();
    const kv = keyValueClient(leader());
    const setInodes = async (totalInodes: number, freeInodes: number): Promise<string[]> => {
      const space = { totalBytes: 2 ** 40, freeBytes: 2 ** 39, totalInodes, freeInodes };
      world.process(`n${low.id}`).fileSystem.getSpace = async () => space;
      await world.runFor(1_100);
      return getAlarms(low);
    };
    await fill(world, leader(), 1);
    expect(await setInodes(1e6, 999)).toEqual(["diskLow"]);
    expect(low.status().disk?.freeInodes).toBe(999);
    await expect(world.runUntilSettled(kv.put("new", value))).rejects.toMatchObject({
      ...noSpace,
      message: expect.stringContaining("inodes"),
    });
    await world.runUntilSettled(kv.delete("k0"));
    expect(await setInodes(200, 19)).toEqual(["diskLow"]);
    expect(await setInodes(200, 20)).toEqual([]);
    // Btrfs reports no inodes at all.
    expect(await setInodes(0, 0)).toEqual([]);
    expect(low.status().disk?.freeInodes).toBeNull();
  });

  it("does not let a learner block writes", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 5 });
    const { world, leader } = cluster;
    const { node } = createJoiningNode(cluster, 4, { minFreeBytes: 2 ** 41 });
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
    await world.runFor(3_000);
    expect(getAlarms(node)).toEqual(["diskLow"]);
    await fill(world, leader(), 1);
  });

  it("frees the log and the snapshot after deletions, which clears the alarm", async () => {
    const { world, nodes, leader } = await startCluster(keyValueStore, {
      seed: 6,
      options: { minFreeBytes: 6 * mib },
    });
    await fill(world, leader(), 50);
    // Too little space for a snapshot of all the data.
    for (const node of nodes) await leaveFree(world, node, 4 * mib);
    await world.runFor(5_000);
    expect(nodes.flatMap(getAlarms)).toEqual(Array(3).fill("diskLow"));
    expect(leader().status().snapshotIndex).toBe(1);
    for (let i = 1; i < 50; i++)
      await world.runUntilSettled(keyValueClient(leader()).delete(`k${i}`));
    await world.runFor(5_000);
    expect(nodes.flatMap(getAlarms)).toEqual([]);
    for (const node of nodes) expect(node.status().disk?.directoryBytes).toBeLessThan(2 * mib);
  });

  it("compacts the entries that an earlier snapshot kept, and then rests", async () => {
    const { world, leader } = await startCluster(keyValueStore, {
      seed: 7,
      options: { minFreeBytes: 50 * mib },
    });
    for (let i = 0; i < 40; i++) await fill(world, leader(), 1);
    const index = await world.runUntilSettled(leader().snapshot());
    await leaveFree(world, leader(), 10 * mib);
    await world.runFor(3_000);
    expect(leader().status().compactedIndex).toBe(index);
    expect(leader().status().disk?.directoryBytes).toBeLessThan(2 * mib);
    await fill(world, leader(), 1);
    await world.runFor(5_000);
    expect(leader().status().snapshotIndex).toBe(index);
  });
});

describe("memoryLow", () => {
  it.each([
    [1.9, []],
    [2.1, ["memoryLow"]],
  ])("with data of %d percent of the limit, raises %j", async (percent, alarms) => {
    const limitBytes = (value.length * 100) / percent;
    const full = { usedBytes: limitBytes, limitBytes };
    const { world, leader } = await startCluster(keyValueStore, {
      dependencies: () => ({ measureMemory: () => ({ heap: full, resident: full }) }),
    });
    await fill(world, leader(), 1);
    await world.runFor(2_100);
    expect(getAlarms(leader())).toEqual(alarms);
  });

  it.each(["heap", "resident"] as const)(
    "warns before the data fills the memory: %s",
    async (kind) => {
      const idle = { usedBytes: 0, limitBytes: 10 * mib };
      const usage = { heap: { ...idle }, resident: { ...idle } };
      const { world, leader } = await startCluster(keyValueStore, {
        seed: 9,
        dependencies: () => ({
          measureMemory: () => usage,
        }),
      });
      const use = async (usedBytes: number, ms: number): Promise<string[]> => {
        usage[kind].usedBytes = usedBytes;
        await world.runFor(ms);
        return getAlarms(leader());
      };
      // Without data, the application is the cause, and the remedies would not help.
      expect(await use(8 * mib, 1_100)).toEqual([]);
      await use(7 * mib, 0);
      await fill(world, leader(), 3);
      expect(await use(7.4 * mib, 1_100)).toEqual([]);
      expect(await use(7.6 * mib, 1_100)).toEqual(["memoryLow"]);
      expect(leader().status().alarms[0]?.message).toMatch(/10 MiB.*LMDB.*maxDataBytes/);
      await fill(world, leader(), 4);
      expect(await use(mib, 30_000)).toEqual(["memoryLow"]);
      expect(await use(mib, 35_000)).toEqual([]);
    },
  );
});
