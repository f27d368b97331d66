import type { Entry, StateMachine } from "@octopii/raft";
import { createRandom } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { type RaftServer, recoverRaftServer } from "../../src/index.ts";
import { captureError } from "../support/promises.ts";
import { createCluster, createCounter, toMembers } from "./cluster.ts";

async function startCluster(ids: number[], seed = 1) {
  const cluster = createCluster(seed);
  const { world, getServer, findLeader } = cluster;
  // A single node must list another one before it can grow.
  const listed = ids.length > 1 ? ids : [1, 9];
  const start = (id: number, members = toMembers(...listed), machine?: StateMachine<number>) =>
    cluster.start(id, {}, { members, trailingEntries: 0 }, machine);
  async function onLeader(run: (leader: RaftServer<number>) => Promise<unknown>) {
    const leader = getServer((await findLeader())?.leaderId ?? 0);
    await world.runUntilSettled(run(leader));
    await world.runFor(500);
  }
  async function compact() {
    for (const { node } of cluster.servers.values()) await world.runUntilSettled(node.snapshot());
  }
  for (const id of ids) await start(id, toMembers(...ids));
  expect(await cluster.increment()).toBe(1);
  if (listed !== ids) await start(1);
  return { ...cluster, start, onLeader, compact };
}

it.each([false, true])("replaces and moves members, with compaction: %s", async (compacts) => {
  const { start, crash, onLeader, compact, increment, getServer } = await startCluster([1, 2, 3]);
  crash(3);
  if (compacts) await compact();
  await start(4, toMembers(1, 4));
  await onLeader((leader) => leader.replaceMember(3, 4, "n4:7000"));
  const moved = [...toMembers(1), { id: 4, address: "n4:7001" }];
  await start(4, moved);
  await onLeader((leader) => leader.updateAddress(4, "n4:7001"));
  expect(await increment()).toBe(2);
  if (compacts) await compact();
  // Nodes 2 and 4 are the quorum now, and neither has the other in `members`.
  crash(1);
  await start(2);
  await start(4, moved);
  expect(await increment()).toBe(3);
  expect([getServer(2).getAddress(4), getServer(4).getAddress(2)]).toEqual(["n4:7001", "n2:7000"]);
});

it("follows a leader that was added while the node was down", async () => {
  const cluster = await startCluster([1, 2, 3]);
  const { world, start, crash, onLeader, compact, increment, getServer } = cluster;
  crash(1);
  await start(4, toMembers(2, 4));
  await onLeader((leader) => leader.replaceMember(3, 4, "n4:7000"));
  await compact();
  for (const id of [2, 3]) crash(id);
  await start(1);
  // Node 1 accepts only the members that it knows for five election timeouts.
  await world.runFor(5_000);
  expect(await increment()).toBe(2);
  expect([getServer(1).node.leaderId, getServer(1).getAddress(4)]).toEqual([4, "n4:7000"]);
});

it("adds a node that has just started and does not list the leader", async () => {
  const { world, start, findLeader, getServer } = await startCluster([1, 2, 3]);
  const leaderId = (await findLeader())?.leaderId ?? 0;
  await start(4, toMembers((leaderId % 3) + 1, 4));
  await world.runUntilSettled(getServer(leaderId).addVoter(4, "n4:7000"));
  expect(getServer(4).node.leaderId).toBe(leaderId);
});

it("keeps the addresses in a recovery, and grows again", async () => {
  const { world, start, onLeader, compact, increment, getServer } = await startCluster([1]);
  await onLeader((leader) => leader.addLearner(2, "n2:7000"));
  await compact();
  await onLeader((leader) => leader.addLearner(3, "/run/a b"));
  await world.runUntilSettled(getServer(1).close());
  const options = { cluster: "test", id: 1, directory: "/data" };
  await world.runUntilSettled(recoverRaftServer(options, world.process("n1")));
  await start(1);
  await start(4, toMembers(1, 4));
  await onLeader((leader) => leader.addVoter(4, "n4:7000"));
  expect(await increment()).toBe(2);
  for (const id of [1, 4])
    expect([2, 3].map(getServer(id).getAddress)).toEqual(["n2:7000", "/run/a b"]);
});

it("keeps the addresses of a state machine that resumes, and releases its view", async () => {
  const { start, onLeader, compact, getServer } = await startCluster([1]);
  const counter = createCounter();
  const point = { index: 0, membershipEntries: [] as Entry[] };
  const release = vi.fn();
  const restore = vi.fn(counter.restore);
  const machine: StateMachine<number> = {
    ...counter,
    restore,
    snapshot: async () => ({ chunks: counter.snapshot?.() as AsyncIterable<Uint8Array>, release }),
    membershipApplied: (entries) => void point.membershipEntries.push(...entries),
    onApplied(index) {
      point.index = index;
    },
    resume: () => (point.index === 0 ? null : point),
  };
  await start(1, undefined, machine);
  // That start had no resume point, and restored the first snapshot.
  restore.mockClear();
  await onLeader((leader) => leader.addLearner(2, "n2:7000"));
  await compact();
  point.membershipEntries = [];
  await onLeader((leader) => leader.addLearner(3, "n3:7000"));
  await start(1, undefined, machine);
  expect([2, 3].map(getServer(1).getAddress)).toEqual(["n2:7000", "n3:7000"]);
  expect([restore.mock.calls.length, release.mock.calls.length]).toEqual([0, 1]);
});

it("rejects an address that is taken or malformed", async () => {
  const cluster = await startCluster([1]);
  await cluster.findLeader();
  const { addVoter, updateAddress } = cluster.getServer(1);
  await expect(addVoter(2, "n1:7000")).rejects.toMatchObject({
    code: "OCTOPII_RAFT_CHANGE_REJECTED",
    details: { rejection: "addressConflict" },
  });
  for (const address of ["", "a\nb", "a".repeat(1_025), undefined])
    await expect(updateAddress(1, address as string)).rejects.toThrow("address");
});

it.each([1, 2, 3])("replaces every member despite faults, with seed %i", async (seed) => {
  const cluster = await startCluster([1, 2, 3], seed);
  const { world, start, crash, increment, findLeader, getServer, servers } = cluster;
  const random = createRandom(seed);
  // An added node lists only itself and node 1 when it restarts, and node 1 is gone by then.
  const restart = (id: number) => start(id, id > 3 ? toMembers(1, id) : undefined);
  for (const id of [1, 2, 3]) {
    const added = id + 3;
    const members = toMembers(id + 1, added);
    crash(id);
    await start(added, members);
    for (let attempt = 0; ; attempt++) {
      const leader = getServer((await findLeader())?.leaderId ?? 0);
      if (!leader.node.isMember(id)) break;
      expect(attempt).toBeLessThan(10);
      void captureError(leader.replaceMember(id, added, `n${added}:7000`));
      await world.runFor(random.below(30 * 2 ** attempt));
      const victim = random.pick([...servers.keys()]);
      // The new node may have nothing to compact yet.
      if (random.chance(1, 2)) await captureError(cluster.compact());
      if (random.chance(1, 2)) world.network.isolate(`n${victim}`);
      else await (victim === added ? start(added, members) : restart(victim));
      await world.runFor(3_000);
      world.network.heal();
    }
    expect(await increment()).toBe(id + 1);
  }
  await world.runFor(1_000);
  for (const id of [4, 5, 6]) await restart(id);
  expect(await increment()).toBe(5);
  for (const id of [4, 5, 6])
    expect([4, 5, 6].map(getServer(id).getAddress)).toEqual(["n4:7000", "n5:7000", "n6:7000"]);
});

it("refuses a second member of a single node through the Raft node too", async () => {
  const { start, increment, getServer } = createCluster();
  await start(1, {}, { members: toMembers(1) });
  await increment();
  const { node } = getServer(1);
  const refusal = { details: { rejection: "singleNode" } };
  await expect(node.addVoter(2)).rejects.toMatchObject(refusal);
  await expect(node.addLearner(2)).rejects.toMatchObject(refusal);
});

it("refuses a state machine that resumes on an empty log", async () => {
  const machine = { ...createCounter(), resume: () => ({ index: 5, membershipEntries: [] }) };
  await expect(createCluster().start(1, {}, {}, machine)).rejects.toThrow(
    "move the state machine's files away",
  );
});

it.each([1, 3])("refuses a state with %i entries that a recovery has lost", async (lost) => {
  const { world, start, getServer, increment } = await startCluster([1]);
  await world.runUntilSettled(getServer(1).close());
  const options = { cluster: "test", id: 1, directory: "/data" };
  const kept = await world.runUntilSettled(recoverRaftServer(options, world.process("n1")));
  const point = { index: kept.lastIndex + lost, membershipEntries: [] as Entry[] };
  const machine: StateMachine<number> = {
    ...createCounter(),
    resume: () => point,
    membershipApplied: (entries) => void point.membershipEntries.push(...entries),
    onApplied(index) {
      point.index = index;
    },
  };
  await expect(start(1, undefined, machine)).rejects.toThrow("a forced recovery");
  point.index = 0;
  for (const count of [2, 3]) {
    await start(1, undefined, machine);
    expect(await increment()).toBe(count);
  }
});
