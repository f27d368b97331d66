import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createNetworkFaults, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import type { NetworkFaults } from "../../src/network/network-faults.ts";
import { bytes, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

/** Starts three nodes, each with its own {@link NetworkFaults}. */
async function startWithFaults(seed: number) {
  const faults = new Map<number, NetworkFaults>(
    members.map(({ id }) => [id, createNetworkFaults()]),
  );
  const cluster = await startCluster(keyValueStore, {
    seed,
    dependencies: (id) => ({
      faults: faults.get(id) as NetworkFaults,
    }),
  });
  return { ...cluster, getFaults: (node: Node) => faults.get(node.id) as NetworkFaults };
}

describe("NetworkFaults", () => {
  it("partitions a leader, which is replaced and catches up after clear()", async () => {
    const { world, nodes, leader, getFaults } = await startWithFaults(90);
    const lost = leader();
    getFaults(lost).partition();
    await world.runUntil(
      () => nodes.some((node) => node !== lost && node.isLeader) && !lost.isLeader,
    );
    const other = nodes.find((node) => node !== lost) as Node;
    await world.runUntilSettled(keyValueClient(other).put("k", bytes("v")));
    const called = lost.updateAddress(other.id, "n9:7000", { timeoutMs: 300 });
    expect(await world.runUntilSettled(getOutcome(called))).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
    });
    getFaults(lost).clear();
    expect(text(await world.runUntilSettled(keyValueClient(lost).get("k")))).toBe("v");
  });

  it("partitions a single link while the other members continue", async () => {
    const { world, nodes, leader, getFaults } = await startWithFaults(91);
    const [one, other] = nodes.filter((node) => !node.isLeader) as [Node, Node];
    getFaults(leader()).partition([one.id]);
    await world.runUntilSettled(keyValueClient(other).put("k", bytes("v")));
    expect(one.status().commitIndex).toBeLessThan(other.status().commitIndex);
    getFaults(nodes.find((node) => node !== one && node !== other) as Node).clear([one.id]);
    expect(text(await world.runUntilSettled(keyValueClient(one).get("k")))).toBe("v");
  });

  it("delays messages by the given time", async () => {
    const { world, leader, getFaults } = await startWithFaults(92);
    const took = async (): Promise<number> => {
      const { clock } = world.process("n1");
      const before = clock.now();
      await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
      return clock.now() - before;
    };
    const usual = await took();
    getFaults(leader()).delay(30);
    expect(await took()).toBeGreaterThanOrEqual(60);
    getFaults(leader()).clear();
    expect(await took()).toBeLessThan(Math.max(2 * usual, 50));
  });

  it("drops messages without losing acknowledged writes", async () => {
    const { world, nodes, getFaults } = await startWithFaults(93);
    for (const node of nodes) getFaults(node).drop(0.2);
    const store = keyValueClient(nodes[0] as Node);
    const keys = Array.from({ length: 30 }, (_, i) => `k${String(i).padStart(2, "0")}`);
    const acknowledged: string[] = [];
    for (const key of keys) {
      await world.runUntilSettled(
        getOutcome(
          store.put(key, bytes(key), { timeoutMs: 500 }).then(() => acknowledged.push(key)),
        ),
      );
    }
    expect(acknowledged.length).toBeGreaterThan(10);
    for (const node of nodes) getFaults(node).drop(1);
    await world.runUntil(() => nodes.every((node) => !node.isLeader), { withinMs: 2_000 });
    for (const node of nodes) getFaults(node).clear();
    for (const node of nodes)
      expect(await world.runUntilSettled(keyValueClient(node).keys())).toEqual(
        expect.arrayContaining(acknowledged),
      );
  });

  it("rejects out-of-range arguments", () => {
    const faults = createNetworkFaults();
    expect(() => faults.drop(2)).toThrow(RangeError);
    expect(() => faults.drop(Number.NaN)).toThrow(RangeError);
    expect(() => faults.delay(-1)).toThrow(RangeError);
  });
});
