import { describe, expect, it } from "vitest";
import { encodeConfigurationChange } from "../../src/configuration/index.ts";
import type { Entry } from "../../src/index.ts";
import { change, group, TestCluster, TestReplica } from "./cluster.ts";
import {
  append,
  heartbeat,
  only,
  preVote,
  preVoteResponse,
  requestVote,
  vote,
} from "./messages.ts";

/** A replica whose log ends with an uncommitted change that adds voter 4. */
function withChange(id = 1): TestReplica {
  const replica = new TestReplica(id);
  const entries: Entry[] = [
    { index: 1, term: 1, kind: "noop", data: new Uint8Array() },
    { index: 2, term: 1, kind: "configuration", data: encodeConfigurationChange(change("v4")) },
  ];
  replica.receiveAndSync({ ...append({ from: 2, to: id, term: 1 }, [0, 0], []), entries });
  replica.step({ ticks: 10, forgetLeader: true });
  return replica;
}

const route = { from: 3, to: 1, term: 2 };
const commit = { commitIndex: 2, commitTerm: 1 };

describe("commit index in vote messages (departure from the paper)", () => {
  it("includes the sender's commit index and its term", () => {
    const replica = new TestReplica(1, { log: [1, 1, 2], hardState: { commitIndex: 2 } });
    expect(only("PreVote", replica.step({ campaign: true }))[0]).toMatchObject(commit);
    expect(only("PreVoteResponse", replica.receiveAndSync(preVote(route, 9, 2)))).toMatchObject([
      commit,
    ]);
    expect(
      only("RequestVoteResponse", replica.receiveAndSync(requestVote({ ...route, term: 3 }, 9, 2))),
    ).toMatchObject([commit]);
    const candidate = new TestReplica(1, {
      log: [1, 1, 2],
      hardState: { commitIndex: 2 },
      options: { preVote: false },
    });
    candidate.step({ campaign: true });
    expect(only("RequestVote", candidate.sync())[0]).toMatchObject(commit);
  });

  it.each([
    ["PreVote", { ...preVote(route, 1, 1), ...commit }],
    ["RequestVote", { ...requestVote(route, 1, 1), ...commit }],
    ["PreVoteResponse", { ...preVoteResponse({ ...route, term: 1 }, false), ...commit }],
    ["RequestVoteResponse", { ...vote({ ...route, term: 1 }, false), ...commit }],
  ])("commits from a %s if the entry matches and no leader is known", (_, message) => {
    const replica = withChange();
    replica.receiveAndSync(message);
    expect(replica.status).toMatchObject({ commitIndex: 2, configuration: group([1, 2, 3, 4]) });
  });

  it("ignores it if the entry differs or is missing, or a leader is known", () => {
    const replica = withChange();
    for (const fields of [
      { commitIndex: 2, commitTerm: 2 },
      { commitIndex: 3, commitTerm: 1 },
      { commitIndex: 0, commitTerm: 0 },
    ]) {
      replica.receiveAndSync({ ...preVote(route, 1, 1), ...fields });
      expect(replica.status.commitIndex).toBe(0);
    }
    replica.receiveAndSync(heartbeat({ from: 2, to: 1, term: 1 }));
    replica.step({ ticks: 10 });
    replica.receiveAndSync({ ...preVote(route, 1, 1), ...commit });
    expect(replica.status.commitIndex).toBe(0);
  });

  it("aborts a campaign that learns of a committed change, since the quorum changed", () => {
    const replica = withChange();
    replica.holdApply = true;
    replica.step({ campaign: true });
    replica.sync();
    replica.receiveAndSync({ ...preVoteResponse({ ...route, from: 2 }, true), ...commit });
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 1 });
    replica.finishApply();
    expect(only("PreVote", replica.step({ campaign: true })).map(({ to }) => to)).toEqual([
      2, 3, 4,
    ]);
  });

  it("commits from an earlier-term pre-vote rejection", () => {
    const replica = withChange();
    replica.receiveAndSync(requestVote({ ...route, term: 7 }, 0, 0));
    replica.step({ campaign: true });
    replica.sync();
    replica.receiveAndSync({ ...preVoteResponse({ ...route, term: 4 }, false), ...commit });
    expect(replica.status).toMatchObject({
      currentTerm: 7,
      commitIndex: 2,
      configuration: group([1, 2, 3, 4]),
    });
  });

  it("drops a message with an invalid commit index as malformed", () => {
    const replica = withChange();
    for (const commitIndex of [-1, 1.5, Number.NaN, 2 ** 53]) {
      replica.receiveAndSync({ ...preVote(route, 9, 1), commitIndex });
      expect(replica.traced("drop").at(-1)).toMatchObject({ reason: "malformed" });
    }
    expect(replica.status.commitIndex).toBe(0);
  });

  it("elects a leader when only one of two voters knows that a change is committed", () => {
    const cluster = new TestCluster(4);
    const leader = cluster.elect(1);
    leader.holdApply = true;
    const removal = leader.step({ change: { change: change("r1"), mustKeepQuorum: false } });
    const further = leader.step({ proposals: [new Uint8Array(1)] });
    leader.sync();
    // All nodes have the change and node 4 has one more entry. Only node 3 learns that the change
    // is committed. Then nodes 1 and 2 stop.
    cluster.at(4).receiveAndSync(...[...removal, ...further].filter(({ to }) => to === 4));
    const acknowledged = [2, 3].flatMap((id) =>
      cluster.at(id).receiveAndSync(...removal.filter(({ to }) => to === id)),
    );
    leader.receive(...acknowledged);
    cluster
      .at(3)
      .receiveAndSync(...only("Heartbeat", leader.step({ ticks: 1 })).filter(({ to }) => to === 3));
    for (const id of [1, 2]) cluster.stop(id);
    expect(cluster.at(3).status).toMatchObject({ commitIndex: 2, configuration: group([2, 3, 4]) });
    expect(cluster.at(4).status).toMatchObject({
      commitIndex: 1,
      lastIndex: 3,
      configuration: group([1, 2, 3, 4]),
    });
    // Node 3 cannot get the vote of node 4, whose log is longer. Node 4 still uses the old
    // configuration, in which it needs three votes.
    cluster.tick(60);
    expect(cluster.leader).toMatchObject({ id: 4 });
    expect(cluster.leader.status.configuration).toEqual(group([2, 3, 4]));
  });
});
