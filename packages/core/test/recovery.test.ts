import type { SimulatedProcess } from "@octopii/testing";
import { prepareWalrus, repairWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  inspectNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeOptions,
  recoverCluster,
} from "../src/index.js";
import { bytes, joining, listening, members, nodeIn, start, text } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const optionsOf = (id: number): NodeOptions => ({
  id,
  cluster: "test",
  directory: "/data",
  members,
  tickMs: 20,
});

/** A cluster of which two nodes are gone for ever, and the process in which the third one was. */
async function lostMajority(
  seed: number,
): Promise<Awaited<ReturnType<typeof start>> & { id: number; process: SimulatedProcess }> {
  const cluster = await start(seed);
  const { world, nodes } = cluster;
  const kv = keyValueClient(cluster.leader());
  for (let i = 0; i < 20; i++) await world.runUntilSettled(kv.put(`k${i}`, bytes(`${i}`)));
  await world.runFor(1_000);
  for (const { id } of nodes) world.process(`n${id}`).crash();
  const { id } = cluster.follower();
  return { ...cluster, id, process: world.process(`n${id}`).restart() };
}

describe("a cluster that has lost its quorum for ever", () => {
  it("goes on with one survivor, which has all that was acknowledged to it, and takes others in under new ids", async () => {
    const cluster = await lostMajority(401);
    const { world, id, process } = cluster;
    const found = await world.runUntilSettled(inspectNode(optionsOf(id), process));
    expect(found).toMatchObject({ lastTerm: 1, lastIndex: 21 });
    expect(await world.runUntilSettled(recoverCluster(optionsOf(id), process))).toEqual(found);
    const survivor = nodeIn(process, id, keyValueStore());
    await world.runUntilSettled(survivor.start());
    const kv = keyValueClient(survivor);
    expect(text(await world.runUntilSettled(kv.get("k19")))).toBe("19");
    expect(survivor.membership().map((member) => member.id)).toEqual([id]);
    const others: Node[] = [];
    for (const other of [4, 5]) {
      const { node } = joining(cluster, other, { join: `n${id}:7000` });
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

  it("has nothing to do with members of old that turn up again", async () => {
    const { world, id, process } = await lostMajority(402);
    await world.runUntilSettled(recoverCluster(optionsOf(id), process));
    const { warnings, logger } = listening();
    const survivor = nodeIn(process, id, keyValueStore(), [], {}, { logger });
    await world.runUntilSettled(survivor.start());
    await world.runUntilSettled(keyValueClient(survivor).put("k0", bytes("new")));
    const old = members.filter((member) => member.id !== id).map((member) => member.id);
    const back = old.map((one) => nodeIn(world.process(`n${one}`).restart(), one, keyValueStore()));
    await world.runUntilSettled(Promise.all(back.map((node) => node.start())));
    // They are a quorum of the old cluster.
    await world.runUntil(() => back.some((node) => node.isLeader));
    await world.runUntilSettled(keyValueClient(back[0] as Node).put("k1", bytes("old")));
    await world.runFor(10_000);
    expect(survivor.isLeader).toBe(true);
    expect(text(await world.runUntilSettled(keyValueClient(survivor).get("k0")))).toBe("new");
    expect(text(await world.runUntilSettled(keyValueClient(survivor).get("k1")))).toBe("1");
    expect(warnings.length).toBeGreaterThan(0);
  });

  it("goes on with what a repair has left of the log of its only member", async () => {
    const { world } = await start(404);
    let process = world.process("n9");
    const restart = (): void => {
      process.kill();
      process = process.restart();
    };
    const alone = { members: [{ id: 9, address: "n9:7000" }] };
    const node = nodeIn(process, 9, keyValueStore(), [], alone);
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
    const refused = nodeIn(process, 9, keyValueStore(), [], alone);
    await expect(world.runUntilSettled(refused.start())).rejects.toMatchObject({
      code: "OCTOPII_CORE_LOG_MISSING",
    });
    restart();
    const { lastIndex } = await world.runUntilSettled(
      recoverCluster({ ...optionsOf(9), ...alone }, process),
    );
    const again = nodeIn(process, 9, keyValueStore(), [], alone);
    await world.runUntilSettled(again.start());
    expect(await world.runUntilSettled(keyValueClient(again).keys(""))).toHaveLength(lastIndex - 1);
    expect(lastIndex).toBeGreaterThan(5);
    expect(lastIndex).toBeLessThan(20);
  });

  it("has nothing to go on with in a directory without a log, and says so", async () => {
    const { world } = await start(405);
    const refused = world.runUntilSettled(recoverCluster(optionsOf(1), world.process("n9")));
    await expect(refused).rejects.toThrow(
      "/data contains no log to recover from. Use another surviving node",
    );
  });
});
