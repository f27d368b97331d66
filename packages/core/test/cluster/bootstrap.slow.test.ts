import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { keyValueClient, keyValueStore } from "../../src/index.ts";
import { bytes } from "../support/nodes.ts";

describe("bootstrap", () => {
  it.each([1, 2, 3])("waits for initial member %i and names it", async (late) => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: late }));
    const early = [1, 2, 3].filter((id) => id !== late);
    await cluster.start(...early);
    await cluster.expectNoLeader(6_000);
    for (const id of early) {
      const node = cluster.node(id);
      expect(node.status()).toMatchObject({ waitingFor: [late], isRecovering: false, alarms: [] });
      const waiting = `Node ${id} is waiting for node ${late} to bootstrap`;
      expect(cluster.logs.filter((line) => line.includes(waiting))).toHaveLength(1);
      const put = keyValueClient(node).put("k", bytes("v"), { timeoutMs: 200 });
      await expect(cluster.world.runUntilSettled(put)).rejects.toThrow(waiting);
    }
    await cluster.start(late);
    await cluster.write(1);
    for (const id of [1, 2, 3]) await cluster.expectAllWrites(id);
    expect(cluster.logs.filter((line) => / error |data loss/.test(line))).toEqual([]);
  });

  it("completes although a waiting member has lost its empty log", async () => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 6 }));
    await cluster.start(1, 2);
    cluster.crash(2);
    cluster.tamper(2, (image) => {
      for (const path of image.keys()) if (path.startsWith("/data/log/")) image.delete(path);
    });
    await cluster.start(2, 3);
    await cluster.write(1);
    await cluster.expectAllWrites(2);
  });

  it("completes after all members crash at any time during the first start", async () => {
    for (let crashAtMs = 0; crashAtMs < 90; crashAtMs += 3) {
      const cluster = withWrites(createCluster(keyValueStore, { seed: crashAtMs }));
      for (const id of [1, 2, 3]) void cluster.create(id).start().catch(String);
      await cluster.world.runFor(crashAtMs);
      cluster.crash(1, 2, 3);
      await cluster.start(1, 2, 3);
      await cluster.write(1);
      for (const id of [1, 2, 3]) await cluster.expectAllWrites(id);
    }
  });

  it.each([0, 1, 2, 3, 4])("completes after disk write %i of a single node fails", async (skip) => {
    for (let seed = 0; seed < 8; seed++) {
      const cluster = withWrites(createCluster(keyValueStore, { seed, size: 1 }));
      await cluster.start(1);
      cluster.world.process("n1").disk.failNext("write", { code: "EIO", skip });
      await cluster.world.runFor(5_000);
      cluster.crash(1);
      await cluster.start(1);
      await cluster.write(1);
    }
  });

  it.each([
    [1, 2, 3],
    [1, 3, 2],
    [2, 3, 1],
  ])("does not happen again when nodes %i and %i are wiped", async (a, b, survivor) => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: survivor }));
    await cluster.start(1, 2, 3);
    await cluster.write(3);
    cluster.wipe(a, b);
    cluster.crash(survivor);
    await cluster.start(a, b);
    await cluster.expectNoLeader();
    await cluster.start(survivor);
    await cluster.expectNoLeader(7_000);
    for (const id of [a, b]) {
      expect(cluster.node(id).status().isRecovering).toBe(true);
      const advice = new RegExp(`^${id} warn .*"octopii recover"`);
      expect(cluster.logs.filter((line) => advice.test(line))).toHaveLength(1);
    }
  });

  it("does not happen again when every member has lost its log", async () => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 4 }));
    await cluster.start(1, 2, 3);
    await cluster.write(1);
    cluster.wipe(1);
    cluster.crash(2, 3);
    for (const id of [2, 3]) cluster.tamper(id, (image) => image.delete("/data/node.json"));
    await cluster.start(1, 2, 3);
    await cluster.expectNoLeader();
    for (const id of [1, 2, 3]) expect(cluster.node(id).status().isRecovering).toBe(true);
  });

  it("does not happen again when the last member to report has lost its cluster ID", async () => {
    const cluster = withWrites(createCluster(keyValueStore, { seed: 7, size: 2 }));
    await cluster.start(1, 2);
    await cluster.write(1);
    cluster.wipe(1);
    cluster.crash(2);
    cluster.tamper(2, (image) => image.delete("/data/node.json"));
    await cluster.start(1, 2);
    await cluster.expectNoLeader();
    expect(cluster.node(1).status().isRecovering).toBe(true);
  });

  it("does not happen again when the only initial member of a grown cluster is wiped", async () => {
    const cluster = withWrites(
      createCluster(keyValueStore, { seed: 5, size: 1, options: { tickMs: 100 } }),
    );
    await cluster.start(1);
    await cluster.write(3);
    await cluster.startNode(1, { options: { members } });
    await cluster.join(2);
    await cluster.join(3);
    cluster.wipe(1);
    await cluster.world.runFor(5_000);
    await cluster.start(1);
    await cluster.expectAllWrites(1);
    expect(cluster.node(1).membership()).toHaveLength(3);
  });
});
