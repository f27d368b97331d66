import { Readable } from "node:stream";
import { addLengthPrefix } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { emptyConfiguration, encodeMessages } from "@octopii/raft";
import { raftProtocol, SnapshotTransfers } from "@octopii/raft-server/internal";
import { createRpc, createServiceClient, defineService, unary } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import { systemClock } from "@octopii/system";
import { listForJoin, members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import type { World } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  type Authorize,
  type Client,
  createClient,
  createNetworkFaults,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeDependencies,
  recoverCluster,
} from "../../src/index.ts";
import type { NetworkFaults } from "../../src/network/network-faults.ts";
import { adminMethod } from "../../src/protocol/admin-request.ts";
import { encodeSkip } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { encodeForwarded } from "../../src/rpc/forwarder.ts";
import {
  bytes,
  createIdentity,
  createJoiningNode,
  createRecordingLogger,
  createTestNode,
} from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

const address = (id: number): string => `n${id}:7000`;
const asNode = (id: number): PeerIdentity => createIdentity(id).identity;
const asClient = (role = "read-write"): PeerIdentity =>
  ({ name: "ada", cluster: "test", nodeId: null, role }) as PeerIdentity;
const denial = (role: string, operation: string) => ({
  code: "OCTOPII_PERMISSION_DENIED",
  outcome: "failed",
  details: { role, operation },
});

let hosts = 0;
const createHost = (world: World, identity: PeerIdentity) =>
  world.process(`host${++hosts}`, { identity });

function connect(world: World, identity: PeerIdentity, ids: readonly number[] = [1, 2, 3]): Client {
  const { transport, clock, scheduler, random } = createHost(world, identity);
  return createClient({ addresses: ids.map(address) }, { transport, clock, scheduler, random });
}

async function dial(world: World, identity: PeerIdentity, id: number) {
  const { transport, clock, scheduler, random, fileSystem } = createHost(world, identity);
  const connection = await world.runUntilSettled(transport.connect(address(id)));
  const rpc = createRpc({ clock, scheduler }).client(connection);
  return {
    connection,
    clock,
    scheduler,
    rpc,
    lane: createShippingLane({ clock, scheduler, random, fileSystem }),
  };
}

/** Starts a cluster in which node 4 is a learner, and node 5 was one. Neither is running. */
async function start(dependencies: Partial<NodeDependencies> = {}) {
  const faults = members.map(() => createNetworkFaults());
  const getFaults = (id: number) => faults[id - 1] as NetworkFaults;
  const cluster = await startCluster(keyValueStore, {
    options: { trailingEntries: 0 },
    dependencies: (id) => ({
      ...dependencies,
      faults: getFaults(id),
    }),
  });
  const { world, leader, nodes } = cluster;
  const run = (call: Promise<unknown>) => world.runUntilSettled(getOutcome(call));
  for (const id of [4, 5]) await world.runUntilSettled(leader().addLearner(id, address(id)));
  await world.runUntilSettled(leader().remove(5));
  const { commitIndex } = leader().status();
  await world.runUntil(() => nodes.every((node) => node.status().appliedIndex >= commitIndex));
  return { ...cluster, run, getFaults };
}

const calls: Record<string, (client: Client) => Promise<unknown>> = {
  status: (client) => client.status(address(1)),
  query: (client) => keyValueClient(client).get("k"),
  staleQuery: (client) => keyValueClient(client).get("k", { consistency: "stale" }),
  propose: (client) => keyValueClient(client).put("k", bytes("v")),
  openSession: (client) => client.openSession(),
  snapshot: (client) => client.snapshotAt(address(1)),
  backup: (client) => client.backup(new WritableStream()),
  addLearner: (client) => client.addLearner(7, address(7)),
  addVoter: (client) => client.addVoter(1, address(1)),
  promote: (client) => client.promote(1),
  demote: (client) => client.demote(7),
  replace: (client) => client.replaceMember(1, 2, address(2)),
  updateAddress: (client) => client.updateAddress(7, address(8)),
  remove: (client) => client.remove(7),
  transfer: (client) => client.transferLeadership(1),
  skip: (client) => client.skipEntry(1),
  resetTime: (client) => client.resetTime(),
  turnOffBackup: (client) => client.turnOffBackup(),
  claimBackup: (client) => client.claimBackup(),
};
const reads = ["status", "query", "staleQuery", "service"];
const writes = [...reads, "propose", "openSession", "offer"];
const everything = [...Object.keys(calls), "service", "offer"];

it.each([
  ["an admin", asClient("admin"), everything],
  ["a voter", asNode(3), everything.filter((name) => name !== "backup")],
  ["a learner", asNode(4), writes],
  ["a read-write client", asClient("read-write"), writes],
  ["a client without a role", { name: "ada", cluster: "test", nodeId: null }, []],
  ["a peer with only a name", { name: "ada" } as PeerIdentity, []],
  ["a client that claims the role of a node", asClient("member"), []],
  ["a read-only client", asClient("read-only"), reads],
  ["a node that is not a member", asNode(6), ["status"]],
  ["an admin of another cluster", { ...asClient("admin"), cluster: "other" }, []],
  ["a removed node", asNode(5), []],
])("permits %s exactly its operations", async (_name, identity, expected) => {
  const app = defineService("app", { echo: unary<string, string>() });
  const { world, nodes, run } = await start({
    onOffer: (offer) => void offer.toMemory(),
    allowLaneClients: true,
  });
  for (const node of nodes) node.serve(app, { echo: (text) => text }, { callers: "read-only" });
  const client = connect(world, identity);
  const { connection, rpc, lane } = await dial(world, identity, 1);
  const all: typeof calls = {
    ...calls,
    service: () => createServiceClient(rpc, app).echo(""),
    offer: () => lane.sendBytes(connection, bytes("x"), { name: "x" }),
  };
  const permitted: string[] = [];
  for (const [name, call] of Object.entries(all)) {
    const outcome = await run(call(client));
    if (!(outcome instanceof Error && outcome.message.includes("Permission denied")))
      permitted.push(name);
  }
  expect(permitted.sort()).toEqual([...expected].sort());
});

it("names the role, the operation and the remedy in a denial", async () => {
  const { world, run } = await start();
  expect(await run(connect(world, asClient()).remove(3))).toMatchObject({
    ...denial("read-write", "remove"),
    message: expect.stringMatching(/ada \(role read-write\).*"remove".*--role admin/),
  });
});

it("rejects a skip entry that is proposed as a command", async () => {
  const { world, leader, run } = await start();
  const { lastIndex } = leader().status();
  const { rpc } = await dial(world, asClient(), 1);
  expect(await run(rpc.call(proposeMethod, encodeSkip(2)))).toMatchObject({ outcome: "failed" });
  expect(leader().status().lastIndex).toBe(lastIndex);
});

describe("authorize", () => {
  it("receives the original caller and the operation on the follower and the leader", async () => {
    const seen: string[] = [];
    const authorize: Authorize = ({ name }, operation) => seen.push(`${name} ${operation}`) > 0;
    const { world, follower } = await start({ authorize });
    seen.length = 0;
    await world.runUntilSettled(connect(world, asClient("admin"), [follower().id]).remove(4));
    expect(seen.filter((one) => one.endsWith("remove"))).toEqual(["ada remove", "ada remove"]);
  });

  it("cannot grant more than the role", async () => {
    const { world, run } = await start({ authorize: () => true });
    expect(await run(connect(world, asClient()).remove(4))).toMatchObject(
      denial("read-write", "remove"),
    );
  });

  it.each([
    ["returns false", () => false],
    ["returns a promise", () => Promise.resolve(true)],
    ["returns a promise that rejects", () => Promise.reject(new Error("EIO"))],
    ["throws", () => JSON.parse("")],
  ])("denies the call without a retry if it %s", async (_name, decide) => {
    let count = 0;
    const authorize: Authorize = () => {
      count++;
      return decide();
    };
    const { world, run } = await start({ authorize });
    expect(await run(connect(world, asClient()).query(bytes("q")))).toMatchObject(
      denial("read-write", "query"),
    );
    expect(count).toBe(1);
  });
});

describe("checkPermission", () => {
  it("applies the role and authorize, and admits only members to internal operations", async () => {
    const { leader } = await start({ authorize: (_peer, operation) => operation !== "offer" });
    const check =
      (...args: Parameters<Node["checkPermission"]>) =>
      () =>
        leader().checkPermission(...args);
    expect(check(asClient("read-only"), "query")).not.toThrow();
    expect(check(asClient("read-only"), "propose")).toThrow("role read-only");
    expect(check(asClient(), "offer")).toThrow("authorize()");
    expect(check(asNode(4), "internal")).not.toThrow();
    expect(check(asNode(5), "internal")).toThrow("role removed");
    expect(check(asClient("admin"), "internal")).toThrow("role admin");
    expect(check(asClient(), "write" as never)).toThrow(TypeError);
  });
});

it("denies the proposals of clients if remoteProposals is false", async () => {
  const { world, run, leader } = await start({ remoteProposals: false });
  const { lastIndex } = leader().status();
  const client = connect(world, asClient("admin"));
  for (const call of [client.propose(bytes("x")), client.openSession()].map(getOutcome))
    expect(await world.runUntilSettled(call)).toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
    });
  expect(await run(client.status(address(1)))).toMatchObject({ id: 1 });
  expect(leader().status().lastIndex).toBe(lastIndex);
});

describe("forwarding", () => {
  it.each([asClient(), asNode(4), asNode(5), asNode(6)])(
    "does not let $name name another caller",
    async (peer) => {
      const { world, leader, run } = await start();
      const { rpc } = await dial(world, peer, leader().id);
      for (const caller of [undefined, asClient("admin")]) {
        const options = { metadata: encodeForwarded(caller) };
        const call = rpc.call(adminMethod, { type: "remove", id: 3 }, options);
        expect(await run(call)).toMatchObject({ outcome: "failed" });
      }
      expect(leader().membership()).toHaveLength(4);
    },
  );

  it("denies a removed node on the leader if the follower still lists it", async () => {
    const { world, leader, follower, run } = await start();
    const stale = follower();
    world.process(`n${stale.id}`).disk.configure({ syncLatency: { minMs: 150, meanMs: 150 } });
    const client = connect(world, asNode(4), [stale.id]);
    await run(client.status(address(stale.id)));
    await run(leader().remove(4));
    const outcome = await run(client.addLearner(4, address(4)));
    expect(stale.membership()).toHaveLength(4);
    expect(outcome).toMatchObject(denial("removed", "join"));
  });
});

it("lets a node that is not a member add only itself, as a learner", async () => {
  const { world, leader, follower, run } = await start();
  const client = connect(world, asNode(6), [follower().id]);
  expect(await run(client.addVoter(6, address(6)))).toMatchObject(denial("non-member", "addVoter"));
  expect(await run(client.replaceMember(1, 6, address(6)))).toMatchObject(
    denial("non-member", "replace"),
  );
  await world.runUntilSettled(client.addLearner(6, address(6)));
  expect(leader().membership().at(-1)).toMatchObject({ id: 6, membership: "learner" });
});

describe("a learner", () => {
  it("can move and remove itself, but cannot promote itself", async () => {
    const { world, leader, run } = await start();
    const client = connect(world, asNode(4));
    expect(await run(client.promote(4))).toMatchObject(denial("learner", "promote"));
    expect(await run(client.addVoter(4, address(4)))).toMatchObject(denial("learner", "addVoter"));
    await world.runUntilSettled(client.updateAddress(4, address(8)));
    await world.runUntilSettled(client.remove(4));
    expect(leader().membership()).toHaveLength(3);
  });

  it("forwards a join, and makes an admin use a voter", async () => {
    const cluster = await start();
    const { world, leader } = cluster;
    const { node } = createJoiningNode(cluster, 4);
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.membership().length === 4);
    await world.runUntilSettled(connect(world, asNode(6), [4]).addLearner(6, address(6)));
    expect(await cluster.run(connect(world, asClient("admin"), [4]).remove(6))).toMatchObject({
      message: expect.stringContaining("Use the address of a voter"),
    });
    await world.runUntilSettled(connect(world, asClient("admin"), [4, 4, 4, 1]).remove(6));
    expect(leader().membership()).toHaveLength(4);
  });
});

describe("a removed node", () => {
  const rejoin = (world: World, id: number, through: number) =>
    world.runUntilSettled(
      getOutcome(connect(world, asNode(id), [through]).addLearner(id, address(id))),
    );

  it("loses its rights on an open connection until an admin adds it again", async () => {
    const { world, leader, run } = await start();
    const store = keyValueClient(connect(world, asNode(4), [leader().id]));
    const admin = connect(world, asClient("admin"));
    await world.runUntilSettled(store.put("k", bytes("v")));
    await world.runUntilSettled(admin.remove(4));
    expect(await run(store.get("k"))).toMatchObject(denial("removed", "query"));
    await world.runUntilSettled(admin.addLearner(4, address(4)));
    expect(await run(store.get("k"))).toEqual(bytes("v"));
  });

  it("cannot add itself with a request that is queued behind its removal", async () => {
    const { world, leader, nodes, run } = await start();
    const client = connect(world, asNode(4), [leader().id]);
    await run(client.status(address(leader().id)));
    for (const { id } of nodes)
      world.process(`n${id}`).disk.configure({ syncLatency: { minMs: 30, meanMs: 30 } });
    const removal = leader().remove(4);
    expect(await run(client.addLearner(4, address(4)))).toMatchObject({
      code: "OCTOPII_CORE_CHANGE_REJECTED",
    });
    await world.runUntilSettled(removal);
    expect(leader().membership()).toHaveLength(3);
  });

  it.each(["log", "snapshot"])("stays removed after a restart from the %s", async (source) => {
    const { world, nodes, run } = await start();
    for (const node of source === "snapshot" ? nodes : [])
      await world.runUntilSettled(node.snapshot());
    for (const node of nodes) await run(node.close());
    const again = members.map(({ id }) =>
      createTestNode(world.process(`n${id}`).restart(), id, keyValueStore()),
    );
    await world.runUntilSettled(Promise.all(again.map((node) => node.start())));
    for (const { id } of members)
      expect(await rejoin(world, 5, id)).toMatchObject(denial("removed", "join"));
  });

  it("is known to a member that joins from a snapshot", async () => {
    const cluster = await start();
    const { world, leader } = cluster;
    await world.runUntilSettled(leader().snapshot());
    const { node } = createJoiningNode(cluster, 4);
    await world.runUntilSettled(node.start());
    await world.runUntil(() => node.membership().length === 4);
    const status = connect(world, asNode(5)).status(address(4));
    expect(await cluster.run(status)).toMatchObject(denial("removed", "status"));
  });

  it("includes the members that recoverCluster dropped", async () => {
    const { world, nodes, run } = await start();
    for (const node of nodes) await run(node.close());
    const process = world.process("n1").restart();
    const { fileSystem, clock, scheduler, random } = process;
    const options = { id: 1, cluster: "test", directory: "/data", members };
    await world.runUntilSettled(recoverCluster(options, { fileSystem, clock, scheduler, random }));
    const survivor = createTestNode(process, 1, keyValueStore());
    await world.runUntilSettled(survivor.start());
    await world.runUntil(() => survivor.isLeader);
    expect(await rejoin(world, 2, 1)).toMatchObject(denial("removed", "join"));
  });

  it("does not join with an empty directory, and logs the remedy", async () => {
    const { world, leader } = await start();
    const { logger, warnings } = createRecordingLogger();
    const options = { join: address(1), members: listForJoin(5) };
    const process = world.process("n5", createIdentity(5));
    await world.runUntilSettled(
      createTestNode(process, 5, keyValueStore(), [], options, { logger }).start(),
    );
    await world.runFor(5_000);
    expect(warnings).toEqual([expect.stringContaining("octopii members add 5 n5:7000")]);
    expect(leader().membership()).toHaveLength(4);
  });

  it("learns of its removal, and cannot change the membership", async () => {
    const { world, leader, follower, run } = await start();
    const removed = follower();
    await world.runUntilSettled(leader().remove(removed.id));
    expect(await run(removed.remove(4))).toMatchObject({ outcome: "failed" });
    expect(await run(removed.propose(bytes("x")))).toMatchObject({
      code: "OCTOPII_NOT_MEMBER",
    });
    expect(removed.membership()).toEqual(
      leader()
        .membership()
        .map((one) => ({ ...one, matchIndex: null })),
    );
  });
});

describe("Raft traffic", () => {
  /** Sends `target` a heartbeat and a snapshot of a later term. Returns the snapshot's outcome. */
  async function claimLeadership(world: World, peer: PeerIdentity, target: Node) {
    const { connection } = await dial(world, peer, target.id);
    const { logger } = createRecordingLogger();
    const envelope = { group: 0, from: peer.nodeId ?? 4, to: target.id, term: 100 };
    const heartbeat = { ...envelope, type: "Heartbeat", commitIndex: 0, readRound: 0 } as const;
    const stream = connection.openStream(raftProtocol, { unidirectional: true });
    for (const chunk of addLengthPrefix(encodeMessages([heartbeat]))) stream.write(chunk);
    const configuration = { ...emptyConfiguration, voters: [envelope.from, target.id].sort() };
    const snapshot = { index: 1, term: 1, configuration };
    const sent = new SnapshotTransfers(logger, systemClock, async () => undefined).send(
      connection,
      { ...envelope, type: "InstallSnapshot", snapshot },
      Readable.from([]),
      new AbortController().signal,
    );
    const outcome = await world.runUntilSettled(getOutcome(sent));
    await world.runFor(50);
    return outcome;
  }

  it("is accepted only from members while there is a leader", async () => {
    const { world, leader, follower } = await start();
    for (const peer of [asClient("admin"), asNode(5), asNode(6)])
      for (const target of [leader(), follower()]) {
        expect(await claimLeadership(world, peer, target)).toBeInstanceOf(Error);
        expect(target.status().term).toBeLessThan(100);
      }
    const target = follower();
    expect(await claimLeadership(world, asNode(4), target)).toBeUndefined();
    expect(target.status().term).toBeGreaterThanOrEqual(100);
  });

  it("is not accepted from a non-member during an election, or ever from a removed node", async () => {
    const { world, leader, follower } = await start();
    const target = follower();
    world.network.partition([`n${target.id}`], [`n${leader().id}`]);
    await world.runUntil(() => target.leader === null);
    expect(await claimLeadership(world, asNode(6), target)).toBeInstanceOf(Error);
    for (let i = 0; i < 3; i++) {
      expect(await claimLeadership(world, asNode(5), target)).toBeInstanceOf(Error);
      await world.runFor(6_000);
    }
    expect(target.leader).toBeNull();
    expect(target.status().term).toBeLessThan(100);
  });

  it.each([
    ["new", 6],
    ["removed and added again", 5],
  ])("catches a member up from a leader that was %s in its absence", async (_name, id) => {
    const cluster = await start();
    const { world, leader, follower, getFaults } = cluster;
    const behind = follower();
    getFaults(behind.id).partition();
    const { node } = createJoiningNode(cluster, id);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().addVoter(id, address(id)));
    await world.runUntilSettled(leader().transferLeadership(id));
    await world.runUntilSettled(node.snapshot());
    getFaults(behind.id).clear();
    await world.runUntil(() => behind.membership().some((member) => member.id === id));
    expect(behind.leader).toBe(id);
  });
});
