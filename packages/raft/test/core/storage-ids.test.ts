import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import type { RaftCoreConfig } from "../../src/options.ts";
import { recoveringIndex } from "../../src/types.ts";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import {
  accepted,
  heartbeat,
  heartbeatResponse,
  only,
  preVoteResponse,
  requestVote,
  vote,
} from "./messages.ts";
import type { Setup } from "./replica.ts";

const storageIds = { 1: 10, 2: 20, 3: 30 };
const newId = Number.MAX_SAFE_INTEGER;
const empty = { hardState: { nonVotingUntilIndex: recoveringIndex } };
const fromThird = { from: 3, to: 1, term: 1 };

/** Three voters with the directories of `storageIds`. */
class DirectoryCluster extends TestCluster {
  isAtAddress = true;

  constructor(setup: Setup = {}) {
    super(3);
    for (const id of [1, 2, 3]) this.mount(id, 10 * id, setup);
  }

  mount(id: number, storageId: number, setup: Setup = {}): TestReplica {
    const replica = new TestReplica(id, {
      ...setup,
      identity: { storageId, mayReplace: () => this.isAtAddress },
    });
    this.replicas.set(id, replica);
    return replica;
  }

  /** The successive storage IDs of a member, as node 1 has applied them. */
  history(id: number): (number | undefined)[] {
    const all = this.at(1)
      .traced("configuration")
      .map(({ configuration }) => configuration.storageIds?.[id]);
    return all.filter((value, at) => value !== all[at - 1]);
  }
}

function start(options: Partial<RaftCoreConfig> = {}) {
  const cluster = new DirectoryCluster({ options });
  if (options.leaseReads === true) cluster.tick(11);
  return { cluster, leader: cluster.elect(1) };
}

/** Node 3 runs on another directory, which has caught up and responds like any follower. */
function startWithoutVote(options: Partial<RaftCoreConfig> = {}) {
  const { cluster, leader } = start(options);
  cluster.isAtAddress = false;
  cluster.mount(3, newId);
  cluster.tick(12);
  return { cluster, leader };
}

describe("elections with storage IDs", () => {
  it("need every initial voter at first, whose storage IDs the first entry records", () => {
    const cluster = new DirectoryCluster();
    cluster.stop(3);
    expect(cluster.elect(1).status.role).not.toBe("leader");
    cluster.restart(3);
    expect(cluster.elect(1).status).toMatchObject({ lastIndex: 1, configuration: { storageIds } });
    cluster.stop(1);
    cluster.tick(40);
    expect(cluster.leader.id).not.toBe(1);
  });

  it.each([false, true])(
    "count only the recorded voter's response to this candidate (preVote: %s)",
    (preVote) => {
      const candidate = new TestReplica(1, {
        identity: { storageId: 10 },
        configuration: group([1, 2, 3], { storageIds }),
        log: [1],
        options: { preVote },
      });
      candidate.step({ campaign: true });
      candidate.sync();
      const { role } = candidate.status;
      const grant = (preVote ? preVoteResponse : vote)({ ...fromThird, term: 2 });
      candidate.receive(
        { ...grant, storageId: 31, candidateStorageId: 10 },
        { ...grant, storageId: 30, candidateStorageId: 11 },
        grant,
      );
      expect(candidate.status.role).toBe(role);
      candidate.receive({ ...grant, storageId: 30, candidateStorageId: 10 });
      expect(candidate.status.role).toBe(preVote ? "candidate" : "leader");
    },
  );

  it("grant a vote to an unknown directory, but to only one in a term", () => {
    const voter = new TestReplica(1, {
      identity: { storageId: 10 },
      configuration: group([1, 2, 3], { storageIds }),
    });
    const request = (candidateStorageId: number): Message[] =>
      voter.receiveAndSync({ ...requestVote(fromThird), candidateStorageId });
    expect(request(31)).toMatchObject([{ granted: true, storageId: 10, candidateStorageId: 31 }]);
    expect(request(30)).toMatchObject([{ granted: false }]);
    expect(request(31)).toMatchObject([{ granted: true }]);
    voter.restart();
    expect(request(30)).toMatchObject([{ granted: false }]);
  });
});

describe("a directory without its vote", () => {
  it("replicates, but counts for no commit, read or quorum check", () => {
    const { cluster, leader } = startWithoutVote({ checkQuorum: true });
    cluster.stop(2);
    cluster.run(1, { proposals: [bytes("a")], reads: [{ id: 1, lease: false }] });
    expect(leader.progress(3).matchIndex).toBe(leader.status.lastIndex);
    expect(leader.state).toEqual([]);
    expect(leader.reads).toEqual([]);
    cluster.tick(20);
    expect(leader.traced("quorumLost")).toHaveLength(1);
  });

  it("extends no lease", () => {
    const { cluster, leader } = startWithoutVote({ checkQuorum: true, leaseReads: true });
    cluster.stop(2);
    cluster.run(1, { reads: [{ id: 1, lease: true }] });
    cluster.tick(9);
    cluster.run(1, { reads: [{ id: 2, lease: true }] });
    expect(leader.reads).toMatchObject([{ id: 1, rejection: null }]);
  });

  it("reports isRecovering, does not campaign, and is no transfer target", () => {
    const { cluster, leader } = startWithoutVote();
    expect(cluster.elect(3).status).toMatchObject({ isRecovering: true, role: "follower" });
    cluster.run(1, { transferTo: 3 });
    expect(leader.traced("transfer")).toMatchObject([{ phase: "rejected" }]);
  });

  it("is not promoted until it is recorded", () => {
    const { cluster } = startWithoutVote();
    cluster.change(1, change("l3"));
    expect(cluster.change(1, change("v3"))).toMatchObject({ rejection: "notMember" });
    cluster.isAtAddress = true;
    // The node queues a change with this result, and submits it again.
    expect(cluster.change(1, change("v3"))).toMatchObject({ rejection: "changePending" });
    expect(cluster.change(1, change("v3"), true).accepted).toBe(true);
    expect(cluster.history(3)).toEqual([30, newId]);
  });

  it("ignores the indexes in a heartbeat for another directory", () => {
    const follower = new TestReplica(1, { identity: { storageId: 11 }, log: [1] });
    for (const index of [1, 5])
      follower.receiveAndSync({ ...heartbeat(fromThird, index), storageId: 10 });
    expect(follower.status).toMatchObject({ commitIndex: 0, isRecovering: false });
  });

  it("does not lend its acknowledgements to the recorded directory", () => {
    const { cluster, leader } = startWithoutVote();
    cluster.stop(2);
    cluster.run(1, { proposals: [bytes("a")] });
    leader.receive({ ...heartbeatResponse(fromThird), storageId: 30 });
    expect(leader.progress(3)).toMatchObject({ storageId: 30, matchIndex: 1 });
    expect(leader.progress(3).voteWaitsFor).toBeUndefined();
  });

  it("does not make the leader forget that the recorded directory is recovering", () => {
    const { leader } = start();
    leader.receiveAndSync({
      type: "Recover",
      group: 0,
      ...fromThird,
      recoveryId: 1,
      storageId: 30,
    });
    leader.receive(
      { ...heartbeatResponse(fromThird), storageId: newId },
      { ...accepted(fromThird, 2), storageId: 30 },
    );
    expect(leader.status).toMatchObject({ lastIndex: 2, commitIndex: 1 });
  });
});

describe("the move of a vote", () => {
  it.each([false, true])("clears the storage ID and then sets it (joint: %s)", (isJoint) => {
    const { cluster } = start();
    if (isJoint) cluster.change(1, change("r3", "explicit"));
    const third = cluster.mount(3, newId, empty);
    cluster.tick(8);
    expect(cluster.history(3)).toEqual([30, 0, newId]);
    expect(third.status.isRecovering).toBe(false);
  });

  it("stores the commit of the first change with the second, and shrinks no quorum", () => {
    const { cluster, leader } = startWithoutVote();
    cluster.isAtAddress = true;
    cluster.filter = (message) =>
      !(message.type === "AppendEntriesResponse" && message.from === 2 && message.index > 2);
    cluster.tick(4);
    expect(cluster.history(3)).toEqual([30, 0]);
    expect(leader.progress(3)).toMatchObject({ matchIndex: 3, voteWaitsFor: "commit" });
    cluster.restart(2);
    expect(cluster.at(2).status).toMatchObject({ lastIndex: 3, commitIndex: 2 });
  });

  it("waits for the directory to catch up, and warns once about its address", () => {
    const { cluster, leader } = start();
    cluster.mount(3, newId, empty);
    cluster.filter = ({ type, to }) => type !== "AppendEntries" || to !== 3;
    cluster.tick(15);
    expect(leader.progress(3)).toMatchObject({ storageId: newId, voteWaitsFor: "catchUp" });
    cluster.isAtAddress = false;
    cluster.heal();
    cluster.tick(40);
    expect(leader.traced("voteMoveBlocked")).toMatchObject([{ peer: 3, waitsFor: "address" }]);
    expect(cluster.history(3)).toEqual([30]);
  });

  it("does not begin if another voter has just failed", () => {
    const { cluster, leader } = startWithoutVote();
    cluster.stop(2);
    cluster.isAtAddress = true;
    cluster.tick(40);
    expect(leader.status.lastIndex).toBe(1);
  });

  it("makes a leader step down that commits the clearing of its own storage ID", () => {
    const { cluster } = start({ checkQuorum: false });
    const original = cluster.at(3);
    cluster.mount(3, newId);
    cluster.filter = ({ type, to }) => type !== "AppendEntries" || to !== 2;
    cluster.tick(5);
    cluster.replicas.set(3, original);
    const entries = cluster.at(1).disk.entries.slice(1);
    original.receiveAndSync({
      type: "AppendEntries",
      group: 0,
      from: 1,
      to: 3,
      term: 1,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries,
      leaderCommit: 1,
    });
    cluster.stop(1);
    cluster.heal();
    expect(cluster.elect(3).status).toMatchObject({
      role: "follower",
      currentTerm: 2,
      isRecovering: true,
    });
  });

  it("sends a snapshot again if the first one was for another process", () => {
    const { cluster, leader } = start();
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.drain(leader.takeSnapshot(2));
    const sent = leader.receive({ ...accepted(fromThird, 2), rejected: true, storageId: 31 });
    expect(only("InstallSnapshot", sent)).toHaveLength(1);
    const third = cluster.mount(3, newId, empty);
    cluster.run(1, { snapshotReports: [{ peer: 3, delivered: true }] });
    cluster.tick(10);
    expect(third.state).toEqual(["a"]);
    expect(third.status.configuration.storageIds).toEqual({ ...storageIds, 3: newId });
  });

  it("cannot be requested by a caller", () => {
    const changes = [{ type: "updateNode", nodeId: 3, storageId: 31 } as const];
    expect(start().cluster.change(1, { transition: "auto", changes })).toMatchObject({
      rejection: "invalid",
    });
  });
});

describe("a member without a recorded storage ID", () => {
  it("is recorded in one change if it is intact, and in two if it is empty", () => {
    const cluster = new DirectoryCluster({ log: [1] });
    cluster.mount(3, newId, empty);
    cluster.elect(1);
    cluster.tick(10);
    expect([1, 2, 3].map((id) => cluster.history(id))).toEqual([[10], [20], [0, newId]]);
  });

  it("counts with only one directory for each leader", () => {
    const cluster = new DirectoryCluster({ log: [1] });
    cluster.stop(2);
    cluster.filter = ({ type }) => type !== "AppendEntries";
    const leader = cluster.elect(1);
    const response = accepted({ ...fromThird, term: 2 }, 2);
    leader.receive({ ...response, storageId: newId });
    expect(leader.status.commitIndex).toBe(0);
    leader.receive({ ...response, storageId: 30 });
    expect(leader.status.commitIndex).toBe(2);
  });

  it("results from removing a member and adding it again", () => {
    const { cluster } = start();
    cluster.change(1, change("r3"));
    cluster.mount(3, newId, { configuration: group([]) });
    cluster.change(1, change("l3"));
    cluster.tick(3);
    expect(cluster.history(3)).toEqual([30, undefined, newId]);
  });
});
