import { members, startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { type AdminRequest, findAdminRequestError } from "../../src/protocol/admin-request.ts";
import { adminIdentity, bytes, createJoiningNode, createTestNode, text } from "../support/nodes.ts";

const addresses = members.map(({ address }) => address);
const listRoles = (node: Node): string[] =>
  node.membership().map(({ id, membership }) => `${id} ${membership}`);

function createTestClient({ world }: TestCluster) {
  const { transport, clock, scheduler, random } = world.process("client", adminIdentity);
  return createClient({ addresses }, { transport, clock, scheduler, random });
}

describe("admin operations", () => {
  it("forwards requests from a follower to the leader", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 60 });
    const { world, follower, leader } = cluster;
    const { node: joiningNode } = createJoiningNode(cluster, 4);
    await world.runUntilSettled(joiningNode.start());
    const caller = follower();
    await world.runUntilSettled(caller.addLearner(4, "n4:7000"));
    await world.runUntil(() => listRoles(caller).includes("4 learner"));
    await world.runUntilSettled(caller.promote(4));
    expect(listRoles(leader())).toEqual(["1 voter", "2 voter", "3 voter", "4 voter"]);
    await world.runUntil(() => listRoles(joiningNode).includes("4 voter"));
    await world.runUntilSettled(caller.transferLeadership(4));
    expect(joiningNode.isLeader).toBe(true);
    await world.runUntilSettled(caller.remove(4));
    await world.runUntil(() => caller.leader !== null && caller.leader !== 4);
    await world.runUntilSettled(keyValueClient(caller).put("k", bytes("v")));
  });

  it.each(["leader", "follower", "client"] as const)(
    "explains a timeout when called on a %s",
    async (target) => {
      const cluster = await startCluster(keyValueStore, { seed: 5 });
      await cluster.world.runUntilSettled(cluster.leader().addLearner(4, "n4:7000"));
      const promoted = (
        target === "client" ? createTestClient(cluster) : cluster[target]()
      ).promote(4, {
        timeoutMs: 2_000,
      });
      const expectedError = {
        outcome: "failed",
        message: expect.stringContaining("learner to catch up"),
      };
      await expect(cluster.world.runUntilSettled(promoted)).rejects.toMatchObject(expectedError);
    },
  );

  it("succeeds in transferring leadership to the current leader, so retries are safe", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 6 });
    const { id } = leader();
    await world.runUntilSettled(follower().transferLeadership(id));
    expect(leader().id).toBe(id);
  });

  it.each(["transferLeadership", "promote"] as const)(
    "fails %s on a stale leader even if it appears to be a no-op",
    async (what) => {
      const { world, leader, nodes } = await startCluster(keyValueStore, { seed: 6 });
      const old = leader();
      const process = world.process(`n${old.id}`);
      process.pause();
      world.network.isolate(`n${old.id}`);
      await world.runUntil(() => nodes.some((node) => node !== old && node.isLeader));
      process.resume();
      await expect(world.runUntilSettled(old[what](old.id))).rejects.toMatchObject({
        outcome: "failed",
      });
    },
  );

  it("accepts requests from a client", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 61 });
    const { world, leader, nodes } = cluster;
    const client = createTestClient(cluster);
    const { node: joiningNode } = createJoiningNode(cluster, 4);
    await world.runUntilSettled(joiningNode.start());
    await world.runUntilSettled(client.addVoter(4, "n4:7000"));
    expect(listRoles(leader())).toContain("4 voter");
    const next = nodes.find(({ isLeader }) => !isLeader) as Node;
    await world.runUntilSettled(client.transferLeadership(next.id));
    expect(next.isLeader).toBe(true);
    await world.runUntilSettled(keyValueClient(client).put("k", bytes("v")));
    const index = await world.runUntilSettled(client.snapshotAt(`n${next.id}:7000`));
    expect(next.status().snapshotIndex).toBe(index);
    await world.runUntilSettled(client.remove(4));
    expect(listRoles(next)).toEqual(["1 voter", "2 voter", "3 voter"]);
    await world.runUntilSettled(client.close());
  });

  it("accepts a timeout of several hours from a member or a client", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 64 });
    const { world, follower, leader } = cluster;
    const hours = { timeoutMs: 5 * 3_600_000 };
    const client = createTestClient(cluster);
    await world.runUntilSettled(follower().addLearner(4, "n4:7000", hours));
    await world.runUntilSettled(client.addLearner(5, "n5:7000", hours));
    expect(listRoles(leader())).toEqual([
      "1 voter",
      "2 voter",
      "3 voter",
      "4 learner",
      "5 learner",
    ]);
    expect(await world.runUntilSettled(client.snapshotAt("n1:7000", hours))).toBeGreaterThan(0);
    await world.runUntilSettled(
      client.propose(bytes("x"), { timeoutMs: Number.MAX_VALUE }).catch(() => null),
    );
    await world.runUntilSettled(client.close());
  });

  it("waits for a leader to be elected", async () => {
    const { world, leader, follower, nodes } = await startCluster(keyValueStore, { seed: 62 });
    const dead = leader().id;
    const caller = follower();
    world.process(`n${dead}`).crash();
    await world.runUntil(() => caller.leader === null);
    await world.runUntilSettled(caller.remove(dead));
    const alive = nodes.filter(({ id }) => id !== dead);
    await world.runUntil(() => alive.every((node) => node.membership().length === 2));
  });

  it.each<[string, (node: Node) => Promise<void>]>([
    ["promote a non-member", (node) => node.promote(9)],
    ["demote a non-member", (node) => node.demote(9)],
    ["update the address of a non-member", (node) => node.updateAddress(9, "n9:7000")],
    ["add a learner with an invalid address", (node) => node.addLearner(4, "nowhere")],
    ["add a learner with an invalid ID", (node) => node.addLearner(-4, "n4:7000")],
    ["replace a member with itself", (node) => node.replaceMember(1, 1, "n1:7000")],
    ["add a learner at another member's address", (node) => node.addLearner(4, "n1:7000")],
    ["add a voter at another member's address", (node) => node.addVoter(4, "n1:7000")],
    ["move a member to another member's address", (node) => node.updateAddress(2, "n1:7000")],
    [
      "put a replacement at a third member's address",
      (node) => node.replaceMember(2, 4, "n1:7000"),
    ],
  ])("rejects a request to %s on the leader and a follower", async (_what, operation) => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 63 });
    for (const node of [leader(), follower()]) {
      const before = node.status().lastIndex;
      const error = await world.runUntilSettled(operation(node).catch((reason: unknown) => reason));
      expect(error).toMatchObject({ code: "OCTOPII_CORE_CHANGE_REJECTED", outcome: "failed" });
      expect(node.status().lastIndex).toBe(before);
    }
  });

  it("lets a replacement reuse the address of the member that it replaces", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 68 });
    const { id } = follower();
    const address = `n${id}:7000`;
    // Node 4 is never started, so it stays a learner.
    await world.runUntilSettled(
      leader()
        .replaceMember(id, 4, address, { timeoutMs: 1_000 })
        .catch(() => undefined),
    );
    expect(leader().membership()).toContainEqual(
      expect.objectContaining({ id: 4, membership: "learner", address }),
    );
  });

  it.each(["a joining node", "a learner"])(
    "keeps an address update made while %s is catching up",
    async (kind) => {
      const cluster = await startCluster(keyValueStore, { seed: 69 });
      const { world, leader } = cluster;
      if (kind === "a learner") await world.runUntilSettled(leader().addLearner(4, "n4:7999"));
      const added = leader().addVoter(4, "n4:7999", { timeoutMs: 30_000 });
      await world.runUntil(() => listRoles(leader()).includes("4 learner"));
      await world.runFor(100);
      await world.runUntilSettled(leader().updateAddress(4, "n4:7000"));
      const { node: joiningNode } = createJoiningNode(cluster, 4);
      await world.runUntilSettled(joiningNode.start());
      await world.runUntilSettled(added);
      expect(leader().membership()).toContainEqual(
        expect.objectContaining({ id: 4, membership: "voter", address: "n4:7000" }),
      );
    },
  );

  it("rejects an addVoter() or replaceMember() that would change a learner's address", async () => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 70 });
    await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
    for (const call of [
      () => leader().addVoter(4, "n4:7999"),
      () => leader().replaceMember(3, 4, "n4:7999"),
    ])
      await expect(world.runUntilSettled(call())).rejects.toMatchObject({
        code: "OCTOPII_CORE_CHANGE_REJECTED",
        outcome: "failed",
      });
    expect(leader().membership()).toContainEqual(
      expect.objectContaining({ id: 4, membership: "learner", address: "n4:7000" }),
    );
  });

  it("treats promoting a voter as a no-op", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 64 });
    await world.runUntilSettled(leader().promote(follower().id));
    expect(listRoles(leader())).toEqual(["1 voter", "2 voter", "3 voter"]);
  });

  it("keeps a voter's vote on addLearner(), and updates its address", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 71 });
    const { id } = follower();
    const voter = (address: string) =>
      expect.objectContaining({ id, membership: "voter", address });
    await world.runUntilSettled(leader().addLearner(id, `n${id}:7000`));
    expect(leader().membership()).toContainEqual(voter(`n${id}:7000`));
    await world.runUntilSettled(leader().addLearner(id, `n${id}:7900`));
    expect(leader().membership()).toContainEqual(voter(`n${id}:7900`));
  });

  it("demotes a voter idempotently and keeps its address", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 72 });
    const { id } = follower();
    // Wait until all members are in contact, or too few voters would count as active.
    await world.runFor(1_000);
    await world.runUntilSettled(follower().demote(id));
    const learner = expect.objectContaining({ id, membership: "learner", address: `n${id}:7000` });
    expect(leader().membership()).toContainEqual(learner);
    await world.runUntilSettled(leader().demote(id));
    expect(leader().membership()).toContainEqual(learner);
  });

  it("does not promote a learner that cannot catch up", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 65 });
    const { world, leader } = cluster;
    // Node 4 is added but never started.
    await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
    const error = await world.runUntilSettled(
      leader()
        .promote(4, { timeoutMs: 2_000 })
        .catch((reason: unknown) => reason),
    );
    expect(error).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "failed" });
    expect(listRoles(leader())).toContain("4 learner");
  });

  it("propagates an address update to every member, including a restarted one", async () => {
    const cluster = await startCluster(keyValueStore, {
      seed: 66,
      options: { snapshotThreshold: 5, trailingEntries: 2 },
    });
    const { world, leader, nodes } = cluster;
    const moved = nodes.find(({ isLeader }) => !isLeader) as Node;
    const process = world.process(`n${moved.id}`);
    process.kill();
    const newAddress = `n${moved.id}:7900`;
    const known = members.map((member) =>
      member.id === moved.id ? { ...member, address: newAddress } : member,
    );
    const store = keyValueStore();
    const back = createTestNode(process.restart(), moved.id, store, [], { members: known });
    await world.runUntilSettled(back.start());
    await world.runUntilSettled(leader().updateAddress(moved.id, newAddress));
    const getAddress = (node: Node): string | null | undefined =>
      node.membership().find(({ id }) => id === moved.id)?.address;
    await world.runUntil(() => [back, leader()].every((node) => getAddress(node) === newAddress));
    // Write until the address is in a snapshot. A node that restarts with the initial addresses
    // must still learn it.
    for (let i = 0; i < 20; i++)
      await world.runUntilSettled(keyValueClient(leader()).put(`k${i}`, bytes(`v${i}`)));
    const other = nodes.find((node) => !node.isLeader && node.id !== moved.id) as Node;
    const otherProcess = world.process(`n${other.id}`);
    otherProcess.kill();
    const again = createTestNode(otherProcess.restart(), other.id, keyValueStore());
    await world.runUntilSettled(again.start());
    await world.runUntil(() => getAddress(again) === newAddress);
    await world.runUntilSettled(leader().transferLeadership(moved.id));
    expect(text(await world.runUntilSettled(keyValueClient(again).get("k19")))).toBe("v19");
  });

  it("updates an address even if that closes the forwarding connection", async () => {
    // With some seeds, the closed connection cancels a change that is probing the voters.
    for (let seed = 60; seed < 80; seed++) {
      const { world, leader, follower } = await startCluster(keyValueStore, { seed });
      const caller = follower();
      // The side that dialed closes the connection, so try both addresses.
      for (const { id } of [caller, leader()]) {
        await world.runUntilSettled(caller.updateAddress(id, `n${id}:7900`));
        expect(leader().membership()).toContainEqual(
          expect.objectContaining({ id, address: `n${id}:7900` }),
        );
        await world.runUntilSettled(caller.updateAddress(id, `n${id}:7000`));
      }
    }
  });

  it("returns an error message for a malformed request from a peer", () => {
    const wrong: unknown[] = [
      null,
      1,
      "x",
      {},
      { type: "format" },
      { type: "remove", id: 1.5 },
      { type: "addVoter", id: 1, address: 7 },
    ];
    for (const request of [...wrong, { type: "replace", id: 1, address: "a:1" }]) {
      expect(findAdminRequestError(request as AdminRequest)).toMatch(/^[A-Z].*\.$/);
    }
    expect(findAdminRequestError({ type: "replace", id: 1, newId: 2, address: "a:1" })).toBeNull();
  });
});

describe("node status", () => {
  it("reports the leader, and the progress of each peer on the leader", async () => {
    const { world, leader, follower } = await startCluster(keyValueStore, { seed: 67 });
    expect(leader().isLeader).toBe(true);
    expect(follower().isLeader).toBe(false);
    expect(follower().leader).toBe(leader().id);
    expect(follower().peerProgress()).toEqual([]);
    const away = follower();
    world.process(`n${away.id}`).pause();
    for (let i = 0; i < 3; i++)
      await world.runUntilSettled(keyValueClient(leader()).put(`k${i}`, bytes("v")));
    const progress = leader().peerProgress();
    expect(progress.map(({ id }) => id)).toEqual(
      members.map(({ id }) => id).filter((id) => id !== leader().id),
    );
    expect(progress.find(({ id }) => id === away.id)?.lag).toBeGreaterThanOrEqual(3);
    expect(progress.find(({ id }) => id !== away.id)).toMatchObject({ state: "replicate" });
    const closed = leader();
    await world.runUntilSettled(closed.close());
    expect([closed.isLeader, closed.leader, closed.peerProgress()]).toEqual([false, null, []]);
  });
});
