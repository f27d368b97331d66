import { describe, expect, it } from "vitest";
import { type RaftNodeOptions, resolveRaftNodeOptions } from "../../src/index.js";
import { catchError, Group, set } from "./group.js";

/** Advances time until no timer is pending. */
const untilQuiet = (group: Group): Promise<void> => group.until(() => group.time.pending === 0);

/** Opens a quiescent group with leader 1 and learner 4. */
async function quiescent(options: RaftNodeOptions = {}): Promise<Group> {
  const group = await Group.open({ options: { quiesceTicks: 20, ...options } });
  const { node } = await group.elect();
  await group.start(4);
  await group.waitFor(node.addLearner(4));
  await untilQuiet(group);
  return group;
}

describe("an idle group", () => {
  it.each([1, 2, 4])(
    "runs no timers, and serves node %d immediately without an election",
    async (id) => {
      const group = await quiescent();
      const { node } = group.member(id);
      await group.waitFor(group.member(1).node.propose(set("a")), 5);
      await untilQuiet(group);
      await group.waitFor(node.readIndex(), 5);
      await untilQuiet(group);
      expect(node.status()).toMatchObject({ isQuiescent: true, leaderId: 1, currentTerm: 1 });
      await group.close();
    },
  );

  it.each([2, 4])(
    "replaces a failed leader within two election timeouts of a call on node %d",
    async (id) => {
      const group = await quiescent();
      await group.member(1).crash();
      const call = catchError(group.member(id).node.propose(set("a")));
      await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 205);
      expect(await group.waitFor(call)).toMatchObject({ code: "OCTOPII_RAFT_NOT_LEADER" });
      await group.close();
    },
  );

  it.each([2, 4])("lets node %d find the leader after a restart", async (id) => {
    const group = await quiescent();
    await group.member(id).crash();
    const { node } = await group.start(id);
    await group.waitFor(node.waitForLeader(), 15);
    await untilQuiet(group);
    expect(node.status()).toMatchObject({ leaderId: 1, currentTerm: 1 });
    await group.close();
  });

  it("stays awake until an unreachable member returns and catches up", async () => {
    const group = await quiescent();
    group.hub.isolate(3);
    await group.waitFor(group.member(1).node.propose(set("a")));
    await group.advance(1_000);
    group.hub.heal();
    await untilQuiet(group);
    expect(group.member(3).machine.get("a")).toBe("a");
    await group.close();
  });

  it("serves no lease read on a leader that was deposed while quiescent", async () => {
    const group = await quiescent({ leaseReads: true });
    group.hub.isolate(1);
    group.member(2).node.campaign();
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    expect(
      await group.waitFor(catchError(group.member(1).node.readIndex({ lease: true }))),
    ).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
    });
    await group.close();
  });

  it("checks which members are reachable before a membership change", async () => {
    const group = await quiescent();
    const { node } = group.member(1);
    await group.waitFor(node.removeMember(4), 30);
    await group.member(4).crash();
    await untilQuiet(group);
    await group.member(3).crash();
    expect(await group.waitFor(catchError(node.removeMember(2)))).toMatchObject({
      details: { rejection: "wouldLoseQuorum" },
    });
    await group.close();
  });

  it("requires preVote and a quiesceTicks of at least two election timeouts", () => {
    expect(() => resolveRaftNodeOptions({ quiesceTicks: 19, preVote: false })).toThrow(
      /at least twice.*needs preVote/,
    );
  });

  it("gives a call its full timeout long after another call was rejected", async () => {
    const group = await quiescent({ maxEntryBytes: 100 });
    const { node } = group.member(1);
    await catchError(node.propose(new Uint8Array(101)));
    group.time.advance(5_000);
    group.hub.isolate(1);
    const written = catchError(node.propose(set("a")));
    await group.advance(30);
    group.hub.heal();
    expect(await group.waitFor(written)).toBeNull();
    await group.close();
  });

  it("is not kept awake by a voter that is unaware of its removal", async () => {
    const group = await quiescent();
    const leader = group.member(1);
    group.hub.isolate(3);
    await group.waitFor(leader.node.removeMember(3));
    group.hub.heal();
    await group.until(() => leader.node.status().isQuiescent);
    const sent = leader.sent.length;
    await group.advance(500);
    expect(leader.sent).toHaveLength(sent);
    await group.close();
  });
});
