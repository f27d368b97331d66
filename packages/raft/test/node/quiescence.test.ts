import { describe, expect, it } from "vitest";
import { type RaftNodeOptions, resolveRaftCoreOptions } from "../../src/index.js";
import { Group, outcomeOf, set } from "./group.js";

/** Not even a timer is left. */
const untilQuiet = (group: Group): Promise<void> => group.until(() => group.time.pending === 0);

/** Node 1 leads; 4 learns. */
async function quiescent(options: RaftNodeOptions = {}): Promise<Group> {
  const group = await Group.open({ options: { quiesceTicks: 20, ...options } });
  const { node } = await group.elect();
  await group.start(4);
  await group.settled(node.addLearner(4));
  await untilQuiet(group);
  return group;
}

describe("a group that has nothing to do", () => {
  it.each([1, 2, 4])(
    "costs nothing, and serves node %d at once, under the same leader",
    async (id) => {
      const group = await quiescent();
      const { node } = group.member(id);
      await group.settled(node.propose(set("a")), 5);
      await untilQuiet(group);
      await group.settled(node.readIndex(), 5);
      await untilQuiet(group);
      expect(node.status()).toMatchObject({ isQuiescent: true, leaderId: 1, currentTerm: 1 });
      await group.close();
    },
  );

  it.each([2, 4])(
    "replaces a leader that died meanwhile within two election timeouts of a call on node %d",
    async (id) => {
      const group = await quiescent();
      await group.member(1).crash();
      const call = outcomeOf(group.member(id).node.propose(set("a")));
      await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 205);
      expect(await group.settled(call)).toMatchObject({ outcome: "unknown" });
      await group.close();
    },
  );

  it.each([2, 4])("is found by node %d after its restart", async (id) => {
    const group = await quiescent();
    await group.member(id).crash();
    const { node } = await group.start(id);
    await group.settled(node.waitForLeader(), 15);
    await untilQuiet(group);
    expect(node.status()).toMatchObject({ leaderId: 1, currentTerm: 1 });
    await group.close();
  });

  it("stays awake while a member is away, which catches up when it is back", async () => {
    const group = await quiescent();
    group.hub.isolate(3);
    await group.settled(group.member(1).node.propose(set("a")));
    await group.pass(1_000);
    group.hub.heal();
    await untilQuiet(group);
    expect(group.member(3).machine.get("a")).toBe("a");
    await group.close();
  });

  it("serves no read by the lease of a leader that slept through its deposal", async () => {
    const group = await quiescent({ leaseReads: true });
    group.hub.isolate(1);
    group.member(2).node.campaign();
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    expect(
      await group.settled(outcomeOf(group.member(1).node.readIndex({ lease: true }))),
    ).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
    });
    await group.close();
  });

  it("finds out who is still there before it changes its members", async () => {
    const group = await quiescent();
    const { node } = group.member(1);
    await group.settled(node.removeMember(4), 30);
    await group.member(4).crash();
    await untilQuiet(group);
    await group.member(3).crash();
    expect(await group.settled(outcomeOf(node.removeMember(2)))).toMatchObject({
      details: { rejection: "wouldLoseQuorum" },
    });
    await group.close();
  });

  it("needs pre-votes, and time to miss a member", () => {
    expect(() => resolveRaftCoreOptions({ quiesceTicks: 19, preVote: false })).toThrow(
      /at least twice.*needs preVote/,
    );
  });

  it("gives a call its whole time, however long ago another was refused", async () => {
    const group = await quiescent({ maxEntryBytes: 100 });
    const { node } = group.member(1);
    await outcomeOf(node.propose(new Uint8Array(101)));
    group.time.advance(5_000);
    group.hub.isolate(1);
    const written = outcomeOf(node.propose(set("a")));
    await group.pass(30);
    group.hub.heal();
    expect(await group.settled(written)).toBeNull();
    await group.close();
  });

  it("is not kept awake by a voter that has missed its removal", async () => {
    const group = await quiescent();
    const leader = group.member(1);
    group.hub.isolate(3);
    await group.settled(leader.node.removeMember(3));
    group.hub.heal();
    await group.until(() => leader.node.status().isQuiescent);
    const sent = leader.sent.length;
    await group.pass(500);
    expect(leader.sent).toHaveLength(sent);
    await group.close();
  });
});
