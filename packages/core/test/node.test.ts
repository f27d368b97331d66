import type { PeerIdentity } from "@octopii/interfaces";
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import {
  createClient,
  createNetworkFaults,
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeDependencies,
  type StateMachine,
} from "../src/index.js";
import { bytes, members, start, text } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const failure = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

describe("a query", () => {
  it("by lease is answered without a round between the nodes, and only where leases are in use", async () => {
    for (const [seed, leaseReads] of [
      [110, true],
      [111, false],
    ] as const) {
      const faults = members.map(() => createNetworkFaults());
      const partsOf = (id: number) => ({ faults: faults[id - 1] as (typeof faults)[0] });
      const { world, leader } = await start(seed, keyValueStore, { leaseReads }, partsOf);
      const node = leader();
      await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
      await world.runFor(500);
      faults[node.id - 1]?.partition();
      const read = keyValueClient(node).get("k", { consistency: "lease", timeoutMs: 30 });
      const answer = await world.runUntilSettled(failure(read));
      if (leaseReads) expect(text(answer as Uint8Array)).toBe("v");
      else expect(answer).toMatchObject({ outcome: expect.stringMatching(/failed|unknown/) });
    }
  });

  it("that may be stale is answered by a node that is cut off, any other is not", async () => {
    const faults = members.map(() => createNetworkFaults());
    const { world, follower } = await start(112, keyValueStore, {}, (id) => ({
      faults: faults[id - 1] as (typeof faults)[0],
    }));
    const node = follower();
    await world.runUntilSettled(keyValueClient(node).put("k", bytes("v")));
    faults[node.id - 1]?.partition();
    await world.runFor(2_000);
    expect(
      text(await world.runUntilSettled(keyValueClient(node).get("k", { consistency: "stale" }))),
    ).toBe("v");
    const refused = await world.runUntilSettled(
      failure(keyValueClient(node).get("k", { timeoutMs: 200 })),
    );
    expect(refused).toMatchObject({ code: "OCTOPII_CORE_UNAVAILABLE" });
  });
});

it("a member that is told to campaign leads soon, though another does", async () => {
  const { world, leader, follower } = await start(113, keyValueStore, {
    checkQuorum: false,
    preVote: false,
  });
  const [old, next] = [leader(), follower()];
  old.campaign();
  await world.runFor(50);
  expect(old.isLeader).toBe(true);
  next.campaign();
  await world.runUntil(() => next.isLeader && !old.isLeader, { withinMs: 1_000 });
});

it("a client without a quorum hears that its write may have happened, or did not", async () => {
  const { world, leader, nodes } = await start(114);
  const node = leader();
  const { transport, clock, scheduler, random } = world.process("client");
  const client = createClient(
    { addresses: [`n${node.id}:7000`] },
    { transport, clock, scheduler, random },
  );
  const kv = keyValueClient(client);
  await world.runUntilSettled(kv.put("k", bytes("1")));
  for (const other of nodes as Node[]) if (other !== node) world.process(`n${other.id}`).crash();
  const doubtful = await world.runUntilSettled(
    failure(kv.put("k", bytes("2"), { timeoutMs: 100 })),
  );
  expect(doubtful).toMatchObject({ code: "OCTOPII_CORE_TIMEOUT", outcome: "unknown" });
  await world.runUntil(() => node.leader === null);
  const refused = await world.runUntilSettled(failure(kv.put("k", bytes("3"), { timeoutMs: 100 })));
  expect(refused).toMatchObject({ code: "OCTOPII_CORE_UNAVAILABLE", outcome: "failed" });
});

describe("close", () => {
  it("settles every call that was waiting for another attempt, on a node and on a client", async () => {
    const { world, leader, nodes } = await start(115);
    const node = leader();
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: [`n${node.id}:7000`] },
      { transport, clock, scheduler, random },
    );
    for (const other of nodes as Node[]) if (other !== node) world.process(`n${other.id}`).crash();
    await world.runUntil(() => node.leader === null);
    const own = [
      node.propose(bytes("x")),
      node.query(bytes("x")),
      node.addLearner(9, "n9:7000"),
      node.openSession(),
      node.shippingLane.sendBytes(nodes.find((other) => other !== node)?.id ?? 0, bytes("x"), {
        name: "x",
      }),
    ];
    const ofClient = [client.propose(bytes("x")), client.query(bytes("x")), client.openSession()];
    const outcomes = [...own, ...ofClient].map((call) => failure(call));
    await world.runFor(70);
    await world.runUntilSettled(Promise.all([node.close(), client.close()]));
    const ends = await world.runUntilSettled(Promise.all(outcomes));
    // What a client had on its way ends with the connection.
    for (const end of ends)
      expect(end).toMatchObject({
        code: expect.stringMatching(/^OCTOPII_(CORE_NOT_RUNNING|CORE_UNAVAILABLE|LANE_CLOSED)$/),
      });
  });
});

it("is refused what cannot work, at once: a state machine without methods, and a call of itself", async () => {
  const options = { id: 1, cluster: "test", directory: "/data", members };
  for (const parts of [{}, undefined, { stateMachine: { query: () => bytes("") } }]) {
    expect(() => createNode(options, parts as unknown as NodeDependencies)).toThrow(
      /must have a stateMachine with apply\(\) and query\(\) methods/,
    );
  }
  const services = { greet: () => "hello" } as unknown as NonNullable<NodeDependencies["services"]>;
  expect(() => createNode(options, { stateMachine: keyValueStore(), services })).toThrow(
    /services must be a router created by createRouter/,
  );
  const { world, leader } = await start(117);
  const began = world.now();
  const call = leader().shippingLane.sendBytes(leader().id, bytes("x"), { name: "x" });
  expect(await world.runUntilSettled(failure(call))).toMatchObject({
    message: expect.stringContaining("is this node"),
  });
  expect(world.now() - began).toBeLessThan(50);
});

it("two newcomers are not both added at one address, however close they come", async () => {
  const { world, leader } = await start(118);
  const calls = [7, 8].map((id) => failure(leader().addLearner(id, "n7:7000")));
  const ends = await world.runUntilSettled(Promise.all(calls));
  expect(ends).toEqual([
    undefined,
    expect.objectContaining({ code: "OCTOPII_CORE_CHANGE_REJECTED" }),
  ]);
  await world.runUntilSettled(leader().remove(7));
  await world.runUntilSettled(leader().addLearner(8, "n7:7000"));
});

describe("a client", () => {
  it("hears at once what waiting does not mend: an error in the state machine's query, and that it may not use the cluster", async () => {
    const faulty = (): StateMachine => ({
      apply: () => new Uint8Array(0),
      query: () => {
        throw new TypeError("no JSON");
      },
    });
    const authorize = (peer: PeerIdentity): boolean => peer.name !== "stranger";
    const { world } = await start(116, faulty, {}, () => ({ authorize }));
    for (const [name, code] of [
      ["client", "OCTOPII_CORE_INTERNAL"],
      ["stranger", "OCTOPII_CORE_IDENTITY_REJECTED"],
    ] as const) {
      const { transport, clock, scheduler, random } = world.process(name);
      const client = createClient(
        { addresses: members.map(({ address }) => address) },
        { transport, clock, scheduler, random },
      );
      const began = world.now();
      expect(await world.runUntilSettled(failure(client.query(bytes("q"))))).toMatchObject({
        code,
      });
      expect(world.now() - began).toBeLessThan(500);
    }
  });
});
