import { members, startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { adminIdentity, bytes, createJoiningNode, createTestNode } from "../support/nodes.ts";

/** Starts a cluster, and a client that is on the leader and never detects a dead connection. */
async function setUp(seed: number) {
  let polls = 0;
  const cluster = await startCluster(keyValueStore, {
    seed,
    options: { tickMs: 40 },
    dependencies: () => ({
      authorize: (peer, operation) => {
        if (peer.nodeId === null && operation === "status") polls++;
        return true;
      },
    }),
  });
  const { world, nodes } = cluster;
  const host = world.process("client");
  const { clock, scheduler, random } = host;
  const client = createClient(
    { addresses: members.map(({ address }) => address) },
    { transport: host.createTransport({ idleTimeoutMs: 30_000 }), clock, scheduler, random },
  );
  const session = await world.runUntilSettled(client.openSession());
  await world.runFor(200);
  const leader = cluster.leader();
  const others = nodes.filter((node) => node !== leader) as [Node, Node];
  /** Returns the call's error or "ok", and how long after the election it settled. */
  const measure = async (call: Promise<unknown>) => {
    const settled = call.then(
      () => ({ result: "ok", at: world.now() }),
      (error: unknown) => ({ result: error, at: world.now() }),
    );
    await world.runUntil(() => others.some((node) => node.isLeader));
    const electedAt = world.now();
    const { result, at } = await world.runUntilSettled(settled);
    return { result, lagMs: at - electedAt };
  };
  return { world, client, session, leader, others, measure, countPolls: () => polls };
}

const put = (target: Parameters<typeof keyValueClient>[0]) =>
  keyValueClient(target).put("k", bytes("v"));

describe.each(["killed", "frozen", "partitioned"])("a client whose leader is %s", (fault) => {
  async function setUpFault(seed: number) {
    const made = await setUp(seed);
    const { world, leader, others } = made;
    const name = `n${leader.id}`;
    if (fault === "killed") world.process(name).kill();
    else if (fault === "frozen") world.process(name).pause();
    else
      world.network.partition(
        [name],
        others.map(({ id }) => `n${id}`),
      );
    return made;
  }
  /** Allows for one retry delay. A leader that still responds is pinged up to 100 ms later. */
  const maxLagMs = fault === "partitioned" ? 200 : 100;

  it("completes a session command right after the election", async () => {
    const { session, measure } = await setUpFault(1);
    const { result, lagMs } = await measure(put(session));
    expect(result).toBe("ok");
    expect(lagMs).toBeLessThan(maxLagMs);
  });

  it("completes a read right after the election", async () => {
    const { client, measure } = await setUpFault(1);
    const { result, lagMs } = await measure(keyValueClient(client).get("k"));
    expect(result).toBe("ok");
    expect(lagMs).toBeLessThan(maxLagMs);
  });

  it("completes its first command right after the election", async () => {
    const { client, measure } = await setUpFault(2);
    const { result, lagMs } = await measure(put(client));
    expect(result).toBe("ok");
    expect(lagMs).toBeLessThan(maxLagMs);
    expect((await measure(put(client))).result).toBe("ok");
  });
});

describe("an idle client whose leader is frozen", () => {
  it("sends a query that may be expensive to the new leader right after the election", async () => {
    const { world, client, leader, measure } = await setUp(6);
    await world.runFor(3_000);
    world.process(`n${leader.id}`).pause();
    const { result, lagMs } = await measure(keyValueClient(client).get("k"));
    expect(result).toBe("ok");
    expect(lagMs).toBeLessThan(100);
  });
});

describe("a client whose leader is slow but healthy", () => {
  it("loses no call, and sends a few polls however many calls are slow", async () => {
    const { world, client, leader, countPolls } = await setUp(3);
    const process = world.process(`n${leader.id}`);
    const before = countPolls();
    for (let round = 0; round < 4; round++) {
      process.pause();
      const puts = Promise.all(Array.from({ length: 100 }, () => put(client)));
      await world.runFor(250);
      process.resume();
      await world.runUntilSettled(puts);
    }
    expect(countPolls() - before).toBeGreaterThan(2);
    expect(countPolls() - before).toBeLessThan(10);
  });
});

describe("a caller inside a follower", () => {
  it("stops waiting for a frozen leader soon after the election", async () => {
    const { world, leader, others, measure } = await setUp(4);
    world.process(`n${leader.id}`).pause();
    const { result, lagMs } = await measure(put(others[0]));
    expect(result).toBe("ok");
    expect(lagMs).toBeLessThan(150);
  });

  it("forwards nothing to a leader whose connection is closed", async () => {
    const { world, leader, others, measure } = await setUp(5);
    await world.runUntilSettled(world.process(`n${leader.id}`).transport.close());
    await world.runFor(20);
    expect((await measure(Promise.all(others.map((node) => put(node))))).result).toBe("ok");
  });
});

describe("a client whose first node is not the leader", () => {
  /** Returns an admin client whose first call goes to `first`. */
  function connectTo({ world }: TestCluster, first: string) {
    const { clock, scheduler, random, transport } = world.process("client", adminIdentity);
    const others = members.map(({ address }) => address).filter((address) => address !== first);
    const rest = random.fork("client");
    // The client's first random number selects its first address.
    const draws = [0];
    return createClient(
      { addresses: [first, ...others] },
      {
        transport,
        clock,
        scheduler,
        random: Object.assign(Object.create(rest), { uint32: () => draws.pop() ?? rest.uint32() }),
      },
    );
  }

  async function setUpJoining(seed: number) {
    const cluster = await startCluster(keyValueStore, { seed, options: { tickMs: 100 } });
    const { node } = createJoiningNode(cluster, 4, { tickMs: 100 });
    await cluster.world.runUntilSettled(node.start());
    return { ...cluster, client: connectTo(cluster, "n4:7000") };
  }

  it("replaces a member with that node, which has not joined yet", async () => {
    const { world, client, follower, leader } = await setUpJoining(7);
    await world.runUntilSettled(client.replaceMember(follower().id, 4, "n4:7000"));
    expect(leader().membership()).toContainEqual(expect.objectContaining({ id: 4 }));
  });

  it("completes a plain command at once if the node has not joined", async () => {
    const { world, client } = await setUpJoining(8);
    const startedAt = world.now();
    await world.runUntilSettled(put(client));
    expect(world.now() - startedAt).toBeLessThan(100);
  });

  it("completes a plain command if the node has restarted and missed an election", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 9, options: { tickMs: 100 } });
    const { world, nodes } = cluster;
    const old = cluster.leader();
    const name = `n${old.id}`;
    const others = nodes.filter((node) => node !== old);
    world.process(name).kill();
    await world.runUntil(() => others.some((node) => node.isLeader));
    world.network.partition(
      [name],
      others.map(({ id }) => `n${id}`),
    );
    const process = world.process(name).restart();
    const restarted = createTestNode(process, old.id, keyValueStore(), [], { tickMs: 100 });
    await world.runUntilSettled(restarted.start());
    const client = connectTo(cluster, `${name}:7000`);
    await world.runUntilSettled(put(client));
    expect(await world.runUntilSettled(keyValueClient(client).get("k"))).toEqual(bytes("v"));
  });

  it("waits for a membership change while the follower that forwarded it is paused", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 10, options: { tickMs: 100 } });
    const { world } = cluster;
    const name = `n${cluster.follower().id}`;
    const client = connectTo(cluster, `${name}:7000`);
    await world.runUntilSettled(client.status(`${name}:7000`));
    world.process(name).pause();
    const added = client.addLearner(4, "n4:7000").then(() => "ok", String);
    await world.runFor(900);
    world.process(name).resume();
    expect(await world.runUntilSettled(added)).toBe("ok");
  });
});
