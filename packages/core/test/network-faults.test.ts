import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  createNetworkFaults,
  keyValueClient,
  keyValueStore,
  type NetworkFaults,
  type Node,
} from "../src/index.js";
import { bytes, members, start, text } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

/** A cluster of three, each node with faults of its own. */
async function faulty(seed: number) {
  const faults = new Map<number, NetworkFaults>(
    members.map(({ id }) => [id, createNetworkFaults()]),
  );
  const cluster = await start(seed, keyValueStore, {}, (id) => ({
    faults: faults.get(id) as NetworkFaults,
  }));
  return { ...cluster, faultsOf: (node: Node) => faults.get(node.id) as NetworkFaults };
}

const failure = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

describe("faults that a test gives to a node", () => {
  it("cut a leader off: the others elect another, and it comes back when they end", async () => {
    const { world, nodes, leader, faultsOf } = await faulty(90);
    const lost = leader();
    faultsOf(lost).partition();
    await world.runUntil(
      () => nodes.some((node) => node !== lost && node.isLeader) && !lost.isLeader,
    );
    const other = nodes.find((node) => node !== lost) as Node;
    await world.runUntilSettled(keyValueClient(other).put("k", bytes("v")));
    const called = lost.updateAddress(other.id, "n9:7000", { timeoutMs: 300 });
    expect(await world.runUntilSettled(failure(called))).toMatchObject({
      code: "OCTOPII_CORE_UNAVAILABLE",
    });
    faultsOf(lost).clear();
    expect(text(await world.runUntilSettled(keyValueClient(lost).get("k")))).toBe("v");
  });

  it("cut a single link: whoever sees both goes on", async () => {
    const { world, nodes, leader, faultsOf } = await faulty(91);
    const [one, other] = nodes.filter((node) => !node.isLeader) as [Node, Node];
    faultsOf(leader()).partition([one.id]);
    await world.runUntilSettled(keyValueClient(other).put("k", bytes("v")));
    expect(one.status().commitIndex).toBeLessThan(other.status().commitIndex);
    faultsOf(nodes.find((node) => node !== one && node !== other) as Node).clear([one.id]);
    expect(text(await world.runUntilSettled(keyValueClient(one).get("k")))).toBe("v");
  });

  it("hold messages back for as long as they say", async () => {
    const { world, leader, faultsOf } = await faulty(92);
    const took = async (): Promise<number> => {
      const { clock } = world.process("n1");
      const before = clock.now();
      await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("v")));
      return clock.now() - before;
    };
    const usual = await took();
    faultsOf(leader()).delay(30);
    expect(await took()).toBeGreaterThanOrEqual(60);
    faultsOf(leader()).clear();
    expect(await took()).toBeLessThan(Math.max(2 * usual, 50));
  });

  it("lose messages, and nothing of what is written", async () => {
    const { world, nodes, faultsOf } = await faulty(93);
    for (const node of nodes) faultsOf(node).drop(0.2);
    const store = keyValueClient(nodes[0] as Node);
    const keys = Array.from({ length: 30 }, (_, i) => `k${String(i).padStart(2, "0")}`);
    const acknowledged: string[] = [];
    for (const key of keys) {
      await world.runUntilSettled(
        failure(store.put(key, bytes(key), { timeoutMs: 500 }).then(() => acknowledged.push(key))),
      );
    }
    expect(acknowledged.length).toBeGreaterThan(10);
    for (const node of nodes) faultsOf(node).drop(1);
    await world.runUntil(() => nodes.every((node) => !node.isLeader), { withinMs: 2_000 });
    for (const node of nodes) faultsOf(node).clear();
    for (const node of nodes)
      expect(await world.runUntilSettled(keyValueClient(node).keys())).toEqual(
        expect.arrayContaining(acknowledged),
      );
  });

  it("are refused where they make no sense", () => {
    const faults = createNetworkFaults();
    expect(() => faults.drop(2)).toThrow(RangeError);
    expect(() => faults.drop(Number.NaN)).toThrow(RangeError);
    expect(() => faults.delay(-1)).toThrow(RangeError);
  });
});
