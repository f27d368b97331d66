import { members, startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import type { SimulatedProcess } from "@octopii/testing";
import { repairWalrus } from "@octopii/walrus/tools";
import { describe, expect, it } from "vitest";
import {
  inspectNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
  recoverCluster,
} from "../../src/index.ts";
import {
  bytes,
  createJoiningNode,
  createRecordingLogger,
  createTestNode,
  text,
} from "../support/nodes.ts";

const getOptions = (id: number): NodeOptions => ({
  id,
  cluster: "test",
  directory: "/data",
  members,
  tickMs: 20,
});

/** Crashes all nodes of a cluster, and restarts the process of one follower as the survivor. */
async function loseMajority(
  seed: number,
): Promise<TestCluster & { id: number; process: SimulatedProcess }> {
  const cluster = await startCluster(keyValueStore, { seed });
  const { world, nodes } = cluster;
  const kv = keyValueClient(cluster.leader());
  for (let i = 0; i < 20; i++) await world.runUntilSettled(kv.put(`k${i}`, bytes(`${i}`)));
  await world.runFor(1_000);
  for (const { id } of nodes) world.process(`n${id}`).crash();
  const { id } = cluster.follower();
  return { ...cluster, id, process: world.process(`n${id}`).restart() };
}

describe("recovery after a permanent loss of quorum", () => {
  it("continues with the survivor's data, and adds members under new IDs", async () => {
    const cluster = await loseMajority(401);
    const { world, id, process } = cluster;
    const found = await world.runUntilSettled(inspectNode(getOptions(id), process));
    expect(found).toMatchObject({ nodeId: id, lastTerm: 1, lastIndex: 22 });
    expect(await world.runUntilSettled(recoverCluster(getOptions(id), process))).toEqual(found);
    const survivor = createTestNode(process, id, keyValueStore());
    await world.runUntilSettled(survivor.start());
    const kv = keyValueClient(survivor);
    expect(text(await world.runUntilSettled(kv.get("k19")))).toBe("19");
    expect(survivor.membership().map((member) => member.id)).toEqual([id]);
    const others: Node[] = [];
    for (const other of [4, 5]) {
      const { node } = createJoiningNode(cluster, other, { join: `n${id}:7000` });
      await world.runUntilSettled(node.start());
      await world.runUntilSettled(survivor.addVoter(other, `n${other}:7000`));
      others.push(node);
    }
    process.crash();
    await world.runUntil(() => others.some((node) => node.isLeader));
    expect(text(await world.runUntilSettled(keyValueClient(others[0] as Node).get("k0")))).toBe(
      "0",
    );
  });

  it("rejects old members that come back", async () => {
    const { world, id, process } = await loseMajority(402);
    await world.runUntilSettled(recoverCluster(getOptions(id), process));
    const { warnings, logger } = createRecordingLogger();
    const survivor = createTestNode(process, id, keyValueStore(), [], {}, { logger });
    await world.runUntilSettled(survivor.start());
    await world.runUntilSettled(keyValueClient(survivor).put("k0", bytes("new")));
    const old = members.filter((member) => member.id !== id).map((member) => member.id);
    const back = old.map((one) =>
      createTestNode(world.process(`n${one}`).restart(), one, keyValueStore()),
    );
    await world.runUntilSettled(Promise.all(back.map((node) => node.start())));
    // The two old members form a quorum of the old cluster.
    await world.runUntil(() => back.some((node) => node.isLeader));
    await world.runUntilSettled(keyValueClient(back[0] as Node).put("k1", bytes("old")));
    await world.runFor(10_000);
    expect(survivor.isLeader).toBe(true);
    expect(text(await world.runUntilSettled(keyValueClient(survivor).get("k0")))).toBe("new");
    expect(text(await world.runUntilSettled(keyValueClient(survivor).get("k1")))).toBe("1");
    expect(warnings.length).toBeGreaterThan(0);
  });

  it("recovers a single node from the entries left after a WAL repair", async () => {
    const { world } = await startCluster(keyValueStore, { seed: 404 });
    let process = world.process("n9");
    const restart = (): void => {
      process.kill();
      process = process.restart();
    };
    const alone = { members: [{ id: 9, address: "n9:7000" }] };
    const node = createTestNode(process, 9, keyValueStore(), [], alone);
    await world.runUntilSettled(node.start());
    for (let i = 0; i < 20; i++)
      await world.runUntilSettled(keyValueClient(node).put(`k${i}`, bytes(`${i}`)));
    await world.runUntilSettled(node.close());
    const files = process.disk.durableImage();
    const [path = "", log = new Uint8Array(0)] =
      [...files].find(([name]) => name.endsWith(".wal")) ?? [];
    restart();
    process.disk.restore(new Map(files).set(path, log.slice(0, log.length / 2)));
    await world.runUntilSettled(repairWalrus("/data/log", {}, process));
    restart();
    const { lastIndex } = await world.runUntilSettled(
      recoverCluster({ ...getOptions(9), ...alone }, process),
    );
    const again = createTestNode(process, 9, keyValueStore(), [], alone);
    await world.runUntilSettled(again.start());
    expect(await world.runUntilSettled(keyValueClient(again).keys(""))).toHaveLength(lastIndex - 2);
    expect(lastIndex).toBeGreaterThan(5);
    expect(lastIndex).toBeLessThan(20);
  });

  it("fails with a remedy if the directory has no log", async () => {
    const { world } = await startCluster(keyValueStore, { seed: 405 });
    const rejected = world.runUntilSettled(recoverCluster(getOptions(1), world.process("n9")));
    await expect(rejected).rejects.toThrow(
      "/data contains no log to recover from. Use another surviving node",
    );
  });
});
