import { describe, expect, it } from "vitest";
import { encodeConfigurationChange } from "../../src/configuration/index.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, append, heartbeat, only, preVote, requestVote, vote } from "./messages.ts";

const joint = group([4, 5, 6], { votersOutgoing: [1, 2, 3] });

/** A follower whose log ends with an entry that adds voter 4. */
function follower(commitIndex: number): TestReplica {
  const replica = new TestReplica(3);
  const entry = {
    index: 2,
    term: 1,
    kind: "configuration",
    data: encodeConfigurationChange(change("v4")),
  } as const;
  replica.receiveAndSync(append({ from: 1, to: 3, term: 1 }, [0, 0], [1]));
  replica.receiveAndSync({
    ...append({ from: 1, to: 3, term: 1 }, [1, 1], [1], commitIndex),
    entries: [entry],
  });
  return replica;
}

describe("Raft §6, cluster membership changes", () => {
  it("§6: replicates to all servers of a joint configuration", () => {
    const leader = createLeader({ configuration: group([1, 5, 6], { votersOutgoing: [1, 2, 3] }) });
    for (const from of [2, 3, 5, 6]) leader.receiveAndSync(accepted({ from, to: 1, term: 1 }, 1));
    const sent = only("AppendEntries", leader.step({ proposals: [bytes("a")] }));
    expect(sent.map(({ to, entries }) => [to, entries.length])).toEqual(
      [2, 3, 5, 6].map((to) => [to, 1]),
    );
  });

  it("§6: lets any server of either configuration lead", () => {
    for (const id of [1, 2, 3, 4, 5, 6]) {
      const cluster = new TestCluster(joint);
      cluster.elect(id);
      expect(cluster.leader.id).toBe(id);
    }
  });

  it.each([
    { granted: [2, 5], role: "candidate" },
    { granted: [2, 3], role: "candidate" },
    { granted: [4, 5, 6], role: "candidate" },
    { granted: [2, 5, 6], role: "leader" },
  ])(
    "§6: needs both majorities to win: votes from $granted make server 1 a $role",
    ({ granted, role }) => {
      const replica = new TestReplica(1, { configuration: joint, options: { preVote: false } });
      replica.step({ campaign: true });
      replica.sync();
      for (const from of granted) replica.receiveAndSync(vote({ from, to: 1, term: 1 }));
      expect(replica.status.role).toBe(role);
    },
  );

  it("§6: loses the election when either majority rejects", () => {
    const replica = new TestReplica(1, { configuration: joint, options: { preVote: false } });
    replica.step({ campaign: true });
    replica.sync();
    for (const from of [2, 3]) replica.receiveAndSync(vote({ from, to: 1, term: 1 }));
    for (const from of [4, 5]) replica.receiveAndSync(vote({ from, to: 1, term: 1 }, false));
    expect(replica.status.role).toBe("follower");
  });

  it.each([
    { first: [2, 3, 4], last: 6 },
    { first: [4, 5, 6], last: 2 },
  ])("§6: needs both majorities to commit: not with $first, but after $last", ({ first, last }) => {
    const leader = createLeader({ configuration: joint });
    for (const from of first) leader.receiveAndSync(accepted({ from, to: 1, term: 1 }, 1));
    expect(leader.status.commitIndex).toBe(0);
    leader.receiveAndSync(accepted({ from: last, to: 1, term: 1 }, 1));
    expect(leader.status.commitIndex).toBe(1);
  });

  // The next five tests cover the invariant "membership takes effect when applied".
  it("§6 (departure): uses a configuration only when it is applied", () => {
    const ahead = follower(1);
    expect(ahead.status).toMatchObject({ lastIndex: 2, configuration: group([1, 2, 3]) });
    ahead.receiveAndSync(heartbeat({ from: 1, to: 3, term: 1 }, 2));
    expect(ahead.status.configuration).toEqual(group([1, 2, 3, 4]));
  });

  it("§6 (departure): never uses a change that another leader overwrites", () => {
    const replica = follower(1);
    replica.receiveAndSync(append({ from: 2, to: 3, term: 2 }, [1, 1], [2], 2));
    expect(replica.status).toMatchObject({ commitIndex: 2, configuration: group([1, 2, 3]) });
    expect(replica.traced("configuration")).toEqual([]);
  });

  it("§6 (departure): does not campaign while a committed change is unapplied", () => {
    const replica = follower(1);
    replica.holdApply = true;
    replica.receiveAndSync(heartbeat({ from: 1, to: 3, term: 1 }, 2));
    replica.step({ ticks: 30 });
    expect(replica.status.role).toBe("follower");
    expect(replica.traced("campaignSkipped").at(-1)).toMatchObject({ obstacle: "unappliedChange" });
    replica.finishApply();
    // The pre-votes go to the voters of the new configuration.
    expect(only("PreVote", replica.step({ ticks: 1 })).map(({ to }) => to)).toEqual([1, 2, 4]);
    expect(replica.status).toMatchObject({
      role: "preCandidate",
      configuration: group([1, 2, 3, 4]),
    });
  });

  it("§6 (departure): campaigns despite an uncommitted change", () => {
    const replica = follower(1);
    replica.step({ ticks: 30 });
    expect(replica.status.role).toBe("preCandidate");
  });

  it("§6 (departure): does not campaign after a restart until all commits are applied", () => {
    const replica = follower(2);
    replica.holdApply = true;
    replica.restart();
    replica.step({ campaign: true });
    expect(replica.traced("campaignSkipped")).toMatchObject([{ obstacle: "unappliedChange" }]);
    replica.finishApply();
    replica.step({ campaign: true });
    expect(replica.status.role).toBe("preCandidate");
  });

  it("§6: moves from the old to the new configuration through the joint one", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    for (const id of [4, 5, 6]) cluster.join(id);
    expect(cluster.change(1, change("v4 v5 v6 r1 r2 r3"))).toMatchObject({
      accepted: true,
      index: 2,
    });
    cluster.tick(3);
    const inEffect = cluster
      .at(1)
      .traced("configuration")
      .map(({ configuration }) => configuration);
    expect(inEffect).toEqual([group([1, 2, 3]), { ...joint, autoLeave: true }, group([4, 5, 6])]);
    expect(cluster.at(4).status.configuration).toEqual(group([4, 5, 6]));
  });

  it("§6: adds new servers as learners and promotes them after they catch up", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.join(4);
    cluster.change(1, change("l4"));
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).progress(4)).toMatchObject({ isLearner: true, matchIndex: 3 });
    cluster.partition(1, 4);
    cluster.run(1, { proposals: [bytes("b")] });
    expect(cluster.at(1).status.commitIndex).toBe(3);
    cluster.heal();
    cluster.tick(2);
    cluster.change(1, change("v4"));
    expect(cluster.at(4).status.configuration).toEqual(group([1, 2, 3, 4]));
    expect(cluster.at(4).state).toEqual(["a", "b"]);
  });

  it("§6: keeps a removed leader leading without counting it in the new majority", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    // All nodes commit the joint configuration, whose new half excludes the leader.
    cluster.run(1, { change: { change: change("r1", "explicit"), mustKeepQuorum: false } });
    expect(cluster.at(1).status.configuration).toEqual(
      group([2, 3], { votersOutgoing: [1, 2, 3] }),
    );
    cluster.filter = ({ type, from }) => type !== "AppendEntriesResponse" || from !== 3;
    cluster.run(1, { proposals: [bytes("a")] });
    // The old half has a majority (1 and 2). The new half has only node 2.
    expect(cluster.at(1).status).toMatchObject({ role: "leader", commitIndex: 3, lastIndex: 4 });
    cluster.heal();
    cluster.tick(2);
    cluster.run(1, {
      change: { change: { transition: "auto", changes: [] }, mustKeepQuorum: false },
    });
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      configuration: group([2, 3]),
      leaderId: 0,
    });
    cluster.tick(15);
    expect([2, 3]).toContain(cluster.leader.id);
    expect(cluster.at(1).status.role).toBe("follower");
  });

  it("§6: is not disrupted by a removed server that receives no heartbeats", () => {
    const cluster = new TestCluster(4);
    cluster.elect(1);
    // Node 4 never learns of its removal.
    cluster.filter = ({ to }) => to !== 4;
    cluster.change(1, change("r4"));
    cluster.heal();
    cluster.tick(60);
    expect(cluster.at(4).status).toMatchObject({
      role: "preCandidate",
      currentTerm: 1,
      configuration: group([1, 2, 3, 4]),
    });
    expect(cluster.leader).toMatchObject({ id: 1 });
    expect(cluster.leader.status.currentTerm).toBe(1);
  });

  it("§6: ignores vote requests within the minimum election timeout of a heartbeat", () => {
    const replica = new TestReplica(1);
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    replica.step({ ticks: 9 });
    for (const request of [
      requestVote({ from: 3, to: 1, term: 5 }, 9, 1),
      preVote({ from: 3, to: 1, term: 5 }, 9, 1),
    ]) {
      expect(replica.receiveAndSync(request)).toEqual([]);
      expect(replica.status.currentTerm).toBe(1);
      expect(replica.traced("inLease").at(-1)).toMatchObject({
        message: request,
        remainingTicks: 1,
      });
    }
    replica.step({ ticks: 1 });
    expect(replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 5 }, 9, 1))).toMatchObject([
      { granted: true },
    ]);
  });
});
