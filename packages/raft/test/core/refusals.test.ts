import { describe, expect, it } from "vitest";
import {
  type ChangeRejection,
  leaveJointChange,
  type MemberChange,
  maxConfigurationChanges,
  maxConfigurationMembers,
} from "../../src/index.js";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.js";
import { leading } from "./leading.js";
import { accepted, heartbeatAnswer } from "./messages.js";

const at = { from: 2, to: 1, term: 1 };
const cost = 256;

/** A leader whose first entry is committed. */
function leader(options = {}, configuration = group([1, 2, 3])): TestReplica {
  const replica = leading({ options, configuration });
  for (const from of [2, 3]) replica.answer(accepted({ ...at, from }, 1));
  return replica;
}

describe("proposals", () => {
  it("notLeader: followers and candidates take nothing", () => {
    const replica = new TestReplica(1);
    replica.step({ proposals: [bytes("a")] });
    expect(replica.proposed).toEqual({ count: 0, firstIndex: 1, term: 0, rejection: "notLeader" });
    replica.step({ campaign: true, proposals: [bytes("a")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "notLeader" });
  });

  it("removed: a leader that is no member takes nothing", () => {
    const cluster = new TestCluster(3, { confirmChanges: false, stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.change(1, change("r1"));
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).proposed).toMatchObject({ count: 0, rejection: "removed" });
  });

  it("transferring: nor does one that hands over", () => {
    const replica = leader();
    replica.step({ transferTo: 2, proposals: [bytes("a")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "transferring" });
  });

  it("entryTooLarge: what comes before it is taken, what comes after it is not", () => {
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

  it("tooManyUncommittedBytes: within one step and over several; commits make room again", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 3 * cost });
    replica.step({ proposals: [bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: null });
    replica.step({ proposals: [bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: "tooManyUncommittedBytes" });
    replica.flush();
    replica.receive(accepted(at, 3));
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: "tooManyUncommittedBytes" });
  });

  it("tooManyUncommittedBytes: an entry above the limit is taken when nothing else waits", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 100 });
    replica.step({ proposals: [new Uint8Array(100), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: "tooManyUncommittedBytes" });
  });

  it("tooManyUncommittedBytes: what earlier leaders left counts, and its commit makes no more room than it took", () => {
    const replica = new TestReplica(1, {
      options: { preVote: false, maxEntryBytes: 100, maxUncommittedBytes: 6 * cost },
    });
    const entries = [1, 2, 3].map((index) => ({
      index,
      term: 1,
      kind: "command" as const,
      data: bytes(""),
    }));
    replica.answer({
      type: "AppendEntries",
      group: 0,
      ...at,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries,
      leaderCommit: 0,
    });
    replica.step({ ticks: 11 });
    replica.flush();
    replica.answer({ type: "RequestVoteResponse", group: 0, ...at, term: 2, granted: true });
    // Three that were there, and the no-op.
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 2, rejection: "tooManyUncommittedBytes" });
    replica.flush();
    replica.answer(accepted({ ...at, term: 2 }, 4));
    expect(replica.status).toMatchObject({ commitIndex: 4, lastIndex: 6 });
    replica.step({ proposals: Array.from({ length: 9 }, () => bytes("")) });
    expect(replica.proposed).toMatchObject({ count: 4, rejection: "tooManyUncommittedBytes" });
  });

  it("tooManyUncommittedBytes: a leader that leads again begins with what is in its log", () => {
    const replica = leader({ maxEntryBytes: 100, maxUncommittedBytes: 4 * cost });
    replica.step({ proposals: [bytes(""), bytes(""), bytes("")] });
    replica.answer(heartbeatAnswer({ ...at, term: 2 }));
    replica.step({ ticks: 11 });
    replica.flush();
    replica.answer({ type: "RequestVoteResponse", group: 0, ...at, term: 3, granted: true });
    expect(replica.status.role).toBe("leader");
    replica.step({ proposals: [bytes("")] });
    expect(replica.proposed).toMatchObject({ count: 0, rejection: "tooManyUncommittedBytes" });
  });
});

describe("changes of the membership", () => {
  const step = (nodeId: number, type: MemberChange["type"] = "addLearner"): MemberChange => ({
    type,
    nodeId,
  });
  const joint = group([1, 2, 3], { votersOutgoing: [1, 2] });
  const full = group([1, 2, 3], {
    learners: Array.from({ length: maxConfigurationMembers - 3 }, (_, at) => at + 4),
  });
  const cases: [ChangeRejection, Parameters<typeof tryChange>[1], typeof joint?][] = [
    ["alreadyJoint", change("l9"), joint],
    ["alreadyJoint", change("l9", "explicit"), joint],
    ["notJoint", leaveJointChange],
    ["noVotersLeft", change("r1"), group([1])],
    ["noVotersLeft", change("r1 r2 r3")],
    ["tooManyMembers", change("l2000"), full],
    [
      "tooManyChanges",
      {
        transition: "auto",
        changes: Array.from({ length: maxConfigurationChanges + 1 }, () => step(4)),
      },
    ],
    [
      "contextTooLong",
      { transition: "auto", changes: [{ ...step(4), context: new Uint8Array(4097) }] },
    ],
    ["invalidNodeId", { transition: "auto", changes: [step(-1)] }],
    ["invalidNodeId", { transition: "auto", changes: [step(2 ** 53)] }],
    [
      "unknownChange",
      { transition: "auto", changes: [JSON.parse('{ "type": "addJudge", "nodeId": 4 }')] },
    ],
    ["unknownChange", JSON.parse('{ "transition": "later", "changes": [] }')],
  ];

  function tryChange(
    replica: TestReplica,
    wanted: ReturnType<typeof change>,
    mustKeepQuorum = false,
  ): TestReplica["changed"] {
    replica.step({ change: { change: wanted, mustKeepQuorum } });
    return replica.changed;
  }

  it.each(cases)(
    "%s: refused, with a reason, and nothing is appended",
    (rejection, wanted, configuration) => {
      const replica = leader({}, configuration);
      const { lastIndex } = replica.status;
      expect(tryChange(replica, wanted)).toMatchObject({ accepted: false, rejection });
      expect(replica.status.lastIndex).toBe(lastIndex);
      expect(replica.traced("changeRejected")).toMatchObject([
        { rejection, reason: expect.stringMatching(/\w+ \w+/) },
      ]);
      // Nothing is under way: a change that fits goes through.
      if (configuration === undefined)
        expect(tryChange(replica, change("l4"))).toMatchObject({ accepted: true });
    },
  );

  it("changePending: until the one before it is applied, also if that is void", () => {
    const replica = leader();
    expect(tryChange(replica, change("l4"))).toMatchObject({ accepted: true, index: 2 });
    expect(tryChange(replica, change("l5"))).toMatchObject({
      accepted: false,
      rejection: "changePending",
    });
    replica.flush();
    replica.answer(accepted(at, 2));
    expect(tryChange(replica, change("l5"))).toMatchObject({ accepted: true, index: 3 });
  });

  it("notLeader, removed, transferring: as for proposals", () => {
    expect(tryChange(new TestReplica(1), change("l4"))).toEqual({
      accepted: false,
      rejection: "notLeader",
      reason: "This node is not the leader",
    });
    const handingOver = leader();
    handingOver.step({ transferTo: 2 });
    expect(tryChange(handingOver, change("l4"))).toMatchObject({ rejection: "transferring" });
    const cluster = new TestCluster(3, { confirmChanges: false, stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.change(1, change("r1"));
    expect(tryChange(cluster.at(1), change("l4"))).toMatchObject({ rejection: "removed" });
  });

  describe("wouldLoseQuorum", () => {
    /** A leader of 1, 2, 3 that has checked its quorum twice, and has heard only of 2 since. */
    function alone(): TestReplica {
      const replica = leader();
      for (const from of [2, 3]) replica.receive(heartbeatAnswer({ ...at, from }));
      for (let check = 0; check < 3; check++) {
        replica.receive(heartbeatAnswer(at));
        replica.step({ ticks: 10 });
      }
      return replica;
    }

    it("refuses what would leave a quorum that has not been heard of lately", () => {
      const replica = alone();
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

    it("takes what leaves one, and anything if it need not care", () => {
      expect(tryChange(alone(), change("r3"), true)).toMatchObject({ accepted: true });
      expect(tryChange(alone(), change("l4"), true)).toMatchObject({ accepted: true });
      expect(tryChange(alone(), change("r2"))).toMatchObject({ accepted: true });
    });

    it("whoever was added a moment ago, and has not answered yet, is nobody to count on", () => {
      const replica = alone();
      tryChange(replica, change("l4"), true);
      replica.flush();
      replica.answer(accepted(at, 2));
      expect(replica.status.configuration.learners).toEqual([4]);
      expect(tryChange(replica, change("v4"), true)).toMatchObject({
        rejection: "wouldLoseQuorum",
      });
      replica.receive(heartbeatAnswer({ ...at, from: 4 }));
      expect(tryChange(replica, change("v4"), true)).toMatchObject({ accepted: true });
    });

    it("a check of the quorum a moment ago makes nobody silent", () => {
      const replica = leader();
      for (const from of [2, 3]) replica.receive(heartbeatAnswer({ ...at, from }));
      replica.step({ ticks: 10 });
      expect(replica.progress(2).recentlyActive).toBe(false);
      expect(tryChange(replica, change("r3"), true)).toMatchObject({ accepted: true });
    });
  });
});
