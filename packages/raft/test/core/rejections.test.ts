import { describe, expect, it } from "vitest";
import { maxConfigurationChanges } from "../../src/configuration/change.ts";
import {
  leaveJointChange,
  type MemberChange,
  maxConfigurationMembers,
} from "../../src/configuration/index.ts";
import type { ChangeRejection } from "../../src/core/input-output.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import { accepted, heartbeatResponse } from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };
const cost = 256;

/** A leader whose first entry is committed. */
function leader(options = {}, configuration = group([1, 2, 3])): TestReplica {
  const replica = createLeader({ options, configuration });
  for (const from of [2, 3]) replica.receiveAndSync(accepted({ ...route, from }, 1));
  return replica;
}

describe("proposal rejections", () => {
  it("returns notLeader on followers and candidates", () => {
    const replica = new TestReplica(1);
    replica.step({ proposals: [bytes("a")] });
    expect(replica.proposed).toEqual({ count: 0, firstIndex: 1, term: 0, rejection: "notLeader" });
    replica.step({ campaign: true, proposals: [bytes("a")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "notLeader" });
  });

  it("returns removed on a leader that is no longer a member", () => {
    const cluster = new TestCluster(3, { confirmChanges: false, stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.change(1, change("r1"));
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).proposed).toMatchObject({ count: 0, rejection: "removed" });
  });

  it("returns transferring during a leadership transfer", () => {
    const replica = leader();
    replica.step({ transferTo: 2, proposals: [bytes("a")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "transferring" });
  });

  it("returns entryTooLarge and accepts only the preceding proposals", () => {
    const replica = leader({ maxEntryBytes: 3 });
    replica.step({ proposals: [bytes("abc"), bytes("abcd"), bytes("a")] });
    expect(replica.proposed).toEqual({
      count: 1,
      firstIndex: 2,
      term: 1,
      rejection: "entryTooLarge",
    });
    expect(replica.traced("proposalsDropped")).toMatchObject([
      { rejection: "entryTooLarge", count: 2 },
    ]);
  });

  it("returns tooManyUncommittedBytes until commits free capacity", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 3 * cost });
    replica.step({ proposals: [bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: null });
    replica.step({ proposals: [bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: "tooManyUncommittedBytes" });
    replica.sync();
    replica.receive(accepted(route, 3));
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: "tooManyUncommittedBytes" });
  });

  it("accepts an entry above maxUncommittedBytes when no other is uncommitted", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 100 });
    replica.step({ proposals: [new Uint8Array(100), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: "tooManyUncommittedBytes" });
  });

  it("counts entries of earlier leaders towards maxUncommittedBytes", () => {
    const replica = new TestReplica(1, {
      options: { preVote: false, maxEntryBytes: 100, maxUncommittedBytes: 6 * cost },
    });
    const entries = [1, 2, 3].map((index) => ({
      index,
      term: 1,
      kind: "command" as const,
      data: bytes(""),
    }));
    replica.receiveAndSync({
      type: "AppendEntries",
      group: 0,
      ...route,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries,
      leaderCommit: 0,
    });
    replica.step({ ticks: 11 });
    replica.sync();
    replica.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      ...route,
      term: 2,
      granted: true,
    });
    // Three inherited entries and the no-op already count.
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: "tooManyUncommittedBytes" });
    replica.sync();
    replica.receiveAndSync(accepted({ ...route, term: 2 }, 4));
    expect(replica.status).toMatchObject({ commitIndex: 4, lastIndex: 6 });
    replica.step({ proposals: Array.from({ length: 9 }, () => bytes("")) });
    expect(replica.proposed).toMatchObject({ count: 4, rejection: "tooManyUncommittedBytes" });
  });

  it("recounts uncommitted bytes from the log when re-elected", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 4 * cost });
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    replica.receiveAndSync(heartbeatResponse({ ...route, term: 2 }));
    replica.step({ ticks: 11 });
    replica.sync();
    replica.receiveAndSync({
      type: "RequestVoteResponse",
      group: 0,
      ...route,
      term: 3,
      granted: true,
    });
    expect(replica.status.role).toBe("leader");
    replica.step({ proposals: [bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "tooManyUncommittedBytes" });
  });
});

describe("membership change rejections", () => {
  const step = (nodeId: number, type: MemberChange["type"] = "addLearner"): MemberChange => ({
    type,
    nodeId,
  });
  const joint = group([1, 2, 3], { votersOutgoing: [1, 2] });
  const full = group([1, 2, 3], {
    learners: Array.from({ length: maxConfigurationMembers - 3 }, (_, i) => i + 4),
  });
  const cases: [ChangeRejection, Parameters<typeof tryChange>[1], typeof joint?][] = [
    ["alreadyJoint", change("l9"), joint],
    ["alreadyJoint", change("l9", "explicit"), joint],
    ["notJoint", leaveJointChange],
    ["noVotersLeft", change("r1"), group([1])],
    ["noVotersLeft", change("r1 r2 r3")],
    ["tooLarge", change("l2000"), full],
    [
      "tooLarge",
      {
        transition: "auto",
        changes: Array.from({ length: maxConfigurationChanges + 1 }, () => step(4)),
      },
    ],
    ["tooLarge", { transition: "auto", changes: [{ ...step(4), context: new Uint8Array(4097) }] }],
    ["invalid", { transition: "auto", changes: [step(-1)] }],
    ["invalid", { transition: "auto", changes: [step(2 ** 53)] }],
    [
      "invalid",
      { transition: "auto", changes: [JSON.parse('{ "type": "addJudge", "nodeId": 4 }')] },
    ],
    ["invalid", JSON.parse('{ "transition": "later", "changes": [] }')],
  ];

  function tryChange(
    replica: TestReplica,
    requested: ReturnType<typeof change>,
    mustKeepQuorum = false,
    responders = [2],
  ): TestReplica["changed"] {
    replica.step({ change: { change: requested, mustKeepQuorum } });
    const probe = replica.changed?.accepted === false ? replica.changed.probe : undefined;
    if (probe === undefined) return replica.changed;
    for (const from of responders)
      replica.receive({ ...heartbeatResponse({ ...route, from }), readRound: probe.round });
    replica.step({ change: { change: requested, mustKeepQuorum, probe } });
    return replica.changed;
  }

  it.each(cases)(
    "returns %s with a reason and appends nothing",
    (rejection, requested, configuration) => {
      const replica = leader({}, configuration);
      const { lastIndex } = replica.status;
      expect(tryChange(replica, requested)).toMatchObject({ accepted: false, rejection });
      expect(replica.status.lastIndex).toBe(lastIndex);
      expect(replica.traced("changeRejected")).toMatchObject([
        { rejection, reason: expect.stringMatching(/\w+ \w+/) },
      ]);
      // No change is pending, so a valid one is accepted.
      if (configuration === undefined)
        expect(tryChange(replica, change("l4"))).toMatchObject({ accepted: true });
    },
  );

  it("returns changePending until the previous change is applied", () => {
    const replica = leader();
    expect(tryChange(replica, change("l4"))).toMatchObject({ accepted: true, index: 2 });
    expect(tryChange(replica, change("l5"))).toMatchObject({
      accepted: false,
      rejection: "changePending",
    });
    replica.sync();
    replica.receiveAndSync(accepted(route, 2));
    expect(tryChange(replica, change("l5"))).toMatchObject({ accepted: true, index: 3 });
  });

  it("returns notLeader, removed and transferring as for proposals", () => {
    expect(tryChange(new TestReplica(1), change("l4"))).toEqual({
      accepted: false,
      rejection: "notLeader",
      reason: "This node is not the leader",
    });
    const transferring = leader();
    transferring.step({ transferTo: 2 });
    expect(tryChange(transferring, change("l4"))).toMatchObject({ rejection: "transferring" });
    const cluster = new TestCluster(3, { confirmChanges: false, stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.change(1, change("r1"));
    expect(tryChange(cluster.at(1), change("l4"))).toMatchObject({ rejection: "removed" });
  });

  describe("wouldLoseQuorum", () => {
    /**
     * Creates a leader of nodes 1, 2 and 3 to which only node 2 has responded in the last two
     * quorum checks.
     */
    function createDegradedLeader(): TestReplica {
      const replica = leader();
      for (const from of [2, 3]) replica.receive(heartbeatResponse({ ...route, from }));
      for (let check = 0; check < 3; check++) {
        replica.receive(heartbeatResponse(route));
        replica.step({ ticks: 10 });
      }
      return replica;
    }

    it("rejects a change that leaves no quorum of recently active voters", () => {
      const replica = createDegradedLeader();
      expect(tryChange(replica, change("r2"), true)).toMatchObject({
        accepted: false,
        rejection: "wouldLoseQuorum",
        reason:
          "Voters 1, 3 would have no quorum, because nodes 3 have not responded recently or are not storing entries",
      });
      expect(tryChange(replica, change("v4"), true)).toMatchObject({
        rejection: "wouldLoseQuorum",
      });
      expect(tryChange(replica, change("v4 v5 r2"), true)).toMatchObject({
        rejection: "wouldLoseQuorum",
      });
    });

    it("accepts a change that keeps a quorum, or any change without mustKeepQuorum", () => {
      expect(tryChange(createDegradedLeader(), change("r3"), true)).toMatchObject({
        accepted: true,
      });
      expect(tryChange(createDegradedLeader(), change("l4"), true)).toMatchObject({
        accepted: true,
      });
      expect(tryChange(createDegradedLeader(), change("r2"))).toMatchObject({ accepted: true });
    });

    it("does not count a new member that has not responded yet", () => {
      const replica = createDegradedLeader();
      tryChange(replica, change("l4"), true);
      replica.sync();
      replica.receiveAndSync(accepted(route, 2));
      expect(replica.status.configuration.learners).toEqual([4]);
      expect(tryChange(replica, change("v4"), true)).toMatchObject({
        rejection: "wouldLoseQuorum",
      });
      replica.receive(heartbeatResponse({ ...route, from: 4 }));
      expect(tryChange(replica, change("v4"), true, [2, 4])).toMatchObject({ accepted: true });
    });

    it("does not count a delayed response to a heartbeat from before the request", () => {
      const replica = createDegradedLeader();
      const request = { change: change("r3"), mustKeepQuorum: true };
      replica.step({ change: request });
      const probe = replica.changed?.accepted === false ? replica.changed.probe : undefined;
      replica.receive(heartbeatResponse(route));
      replica.step({ change: { ...request, probe } });
      expect(replica.changed).toMatchObject({ rejection: "probing" });
      replica.step({ ticks: 10, change: { ...request, probe } });
      expect(replica.changed).toMatchObject({ rejection: "wouldLoseQuorum" });
    });

    it("counts voters as active immediately after a quorum check", () => {
      const replica = leader();
      for (const from of [2, 3]) replica.receive(heartbeatResponse({ ...route, from }));
      replica.step({ ticks: 10 });
      expect(replica.progress(2).recentlyActive).toBe(false);
      expect(tryChange(replica, change("r3"), true)).toMatchObject({ accepted: true });
    });
  });
});
