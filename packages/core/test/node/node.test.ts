import type { PeerIdentity } from "@octopii/interfaces";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  createNetworkFaults,
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeDependencies,
  type StateMachine,
} from "../../src/index.ts";
import { createEmbeddedNode } from "../../src/internal.ts";
import { bytes, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

describe("query()", () => {
  it("serves a lease read without a round trip only if leaseReads is enabled", async () => {
    for (const [seed, leaseReads] of [
      [110, true],
      [111, false],
    ] as const) {
      const faults = members.map(() => createNetworkFaults());
      const getDependencies = (id: number) => ({ faults: faults[id - 1] as (typeof faults)[0] });
      const { world, leader } = await startCluster(keyValueStore, {
        seed,
        options: { leaseReads },
        dependencies: getDependencies,
      });
      const node = leader();
      await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
      await world.runFor(500);
      faults[node.id - 1]?.partition();
      const read = keyValueClient(node).get("k", { consistency: "lease", timeoutMs: 30 });
      const response = await world.runUntilSettled(getOutcome(read));
      if (leaseReads) expect(text(response as Uint8Array)).toBe("v");
      else expect(response).toMatchObject({ outcome: expect.stringMatching(/failed|unknown/) });
    }
  });

  it("serves a stale read on a partitioned node, but not a linearizable one", async () => {
    const faults = members.map(() => createNetworkFaults());
    const { world, follower } = await startCluster(keyValueStore, {
      seed: 112,
      dependencies: (id) => ({
        faults: faults[id - 1] as (typeof faults)[0],
      }),
    });
    const node = follower();
    await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
    faults[node.id - 1]?.partition();
    await world.runFor(2_000);
    expect(
      text(await world.runUntilSettled(keyValueClient(node).get("k", { consistency: "stale" }))),
    ).toBe("v");
    const rejected = await world.runUntilSettled(
      getOutcome(keyValueClient(node).get("k", { timeoutMs: 200 })),
    );
    expect(rejected).toMatchObject({ code: "OCTOPII_UNAVAILABLE" });
  });
});

it("makes a follower the leader on campaign(), and ignores campaign() on the leader", async () => {
  const { world, leader, follower } = await startCluster(keyValueStore, {
    seed: 113,
    options: { tuning: { checkQuorum: false, preVote: false } },
  });
  const [old, next] = [leader(), follower()];
  old.campaign();
  await world.runFor(50);
  expect(old.isLeader).toBe(true);
  next.campaign();
  await world.runUntil(() => next.isLeader && !old.isLeader, { withinMs: 1_000 });
});

it("reports an unknown outcome to a client on losing the quorum, then a failed one", async () => {
  const { world, leader, nodes } = await startCluster(keyValueStore, { seed: 114 });
  const node = leader();
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient(
    { addresses: [`n${node.id}:7000`] },
    { transport, clock, scheduler, random },
  );
  const kv = keyValueClient(client);
  await world.runUntilSettled(kv.put("k", bytes("1")));
  for (const other of nodes as Node[]) if (other !== node) world.process(`n${other.id}`).crash();
  const timedOut = await world.runUntilSettled(
    getOutcome(kv.put("k", bytes("2"), { timeoutMs: 100 })),
  );
  expect(timedOut).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "unknown" });
  await world.runUntil(() => node.leader === null);
  const rejected = await world.runUntilSettled(
    getOutcome(kv.put("k", bytes("3"), { timeoutMs: 100 })),
  );
  expect(rejected).toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
});

describe("close()", () => {
  it("rejects all calls that are waiting to retry, on a node and on a client", async () => {
    const { world, leader, nodes } = await startCluster(keyValueStore, { seed: 115 });
    const node = leader();
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: [`n${node.id}:7000`] },
      { transport, clock, scheduler, random },
    );
    for (const other of nodes as Node[]) if (other !== node) world.process(`n${other.id}`).crash();
    await world.runUntil(() => node.leader === null);
    const nodeCalls = [
      node.propose(bytes("x")),
      node.query(bytes("x")),
      node.addLearner(9, "n9:7000"),
      node.openSession(),
      node.shippingLane.sendBytes(nodes.find((other) => other !== node)?.id ?? 0, bytes("x"), {
        name: "x",
      }),
    ];
    const clientCalls = [
      client.propose(bytes("x")),
      client.query(bytes("x")),
      client.openSession(),
    ];
    const outcomes = [...nodeCalls, ...clientCalls].map((call) => getOutcome(call));
    await world.runFor(70);
    await world.runUntilSettled(Promise.all([node.close(), client.close()]));
    const ends = await world.runUntilSettled(Promise.all(outcomes));
    // A client call that is in flight fails when its connection closes.
    for (const end of ends)
      expect(end).toMatchObject({
        code: expect.stringMatching(/^OCTOPII_(CLOSED|UNAVAILABLE|LANE_CLOSED)$/),
      });
  });
});

it("rejects invalid dependencies, and a transfer from a node to itself, immediately", async () => {
  const options = { id: 1, cluster: "test", directory: "/data", members };
  for (const dependencies of [{}, undefined, { stateMachine: { query: () => bytes("") } }]) {
    expect(() => createNode(options, dependencies as unknown as NodeDependencies)).toThrow(
      /must have a stateMachine with apply\(\) and query\(\) methods/,
    );
  }
  const misplaced = { stateMachine: keyValueStore(), metrics: {}, tickMs: 5 };
  expect(() => createNode(options, misplaced)).toThrow(
    /dependencies.metrics is unknown; the known keys are stateMachine, /,
  );
  expect(() => createNode("data" as never, { stateMachine: keyValueStore() })).toThrow(
    /options must be an object with id, cluster/,
  );
  const services = { greet: () => "hello" } as never;
  expect(() => createEmbeddedNode(options, { stateMachine: keyValueStore(), services })).toThrow(
    /services must be a router created by createRouter/,
  );
  const { world, leader } = await startCluster(keyValueStore, { seed: 117 });
  const began = world.now();
  const call = leader().shippingLane.sendBytes(leader().id, bytes("x"), { name: "x" });
  expect(await world.runUntilSettled(getOutcome(call))).toMatchObject({
    message: expect.stringContaining("is this node"),
  });
  expect(world.now() - began).toBeLessThan(50);
});

it("rejects the second of two concurrent additions with the same address", async () => {
  const { world, leader } = await startCluster(keyValueStore, { seed: 118 });
  const calls = [7, 8].map((id) => getOutcome(leader().addLearner(id, "n7:7000")));
  const ends = await world.runUntilSettled(Promise.all(calls));
  expect(ends).toEqual([
    undefined,
    expect.objectContaining({ code: "OCTOPII_CORE_CHANGE_REJECTED" }),
  ]);
  await world.runUntilSettled(leader().remove(7));
  await world.runUntilSettled(leader().addLearner(8, "n7:7000"));
});

describe("a client", () => {
  it("fails immediately if query() throws or the client is not authorized", async () => {
    const faulty = (): StateMachine => ({
      apply: () => new Uint8Array(0),
      query: () => {
        throw new TypeError("no JSON");
      },
    });
    const authorize = (peer: PeerIdentity): boolean => peer.name !== "outsider";
    const { world } = await startCluster(faulty, { seed: 116, dependencies: { authorize } });
    for (const [name, code] of [
      ["client", "OCTOPII_HANDLER_FAILED"],
      ["outsider", "OCTOPII_PERMISSION_DENIED"],
    ] as const) {
      const { transport, clock, scheduler, random } = world.process(name);
      const client = createClient(
        { addresses: members.map(({ address }) => address) },
        { transport, clock, scheduler, random },
      );
      const began = world.now();
      expect(await world.runUntilSettled(getOutcome(client.query(bytes("q"))))).toMatchObject({
        code,
      });
      expect(world.now() - began).toBeLessThan(500);
    }
  });
});
