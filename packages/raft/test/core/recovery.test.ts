import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { bytes, change, TestCluster } from "./cluster.ts";

/** Crashes a node and removes all but its first `keep` entries from its disk. */
function loseTail(cluster: TestCluster, id: number, keep: number): void {
  const { disk } = cluster.at(id);
  disk.entries.splice(keep);
  disk.hardState = { ...disk.hardState, votedFor: 0, commitIndex: keep };
  cluster.restart(id);
}

/** Nodes 1 and 2 commit entries 2 to 4 while node 3 is down. Then node 2 loses them and notices. */
function loseCommittedEntries(
  before: (cluster: TestCluster) => void = () => undefined,
): TestCluster {
  const cluster = new TestCluster(3, { checkQuorum: true, preVote: true });
  cluster.elect(1);
  cluster.stop(3);
  before(cluster);
  cluster.run(1, { proposals: ["a", "b", "c"].map((text) => bytes(text)) });
  expect(cluster.at(1).status.commitIndex).toBe(4);
  loseTail(cluster, 2, 1);
  return cluster;
}

const getLeaders = (cluster: TestCluster): number[] =>
  [...cluster.replicas.values()]
    .filter(({ id, status }) => status.role === "leader" && !cluster.down.has(id))
    .map(({ id }) => id);

describe("a follower that lost acknowledged entries", () => {
  it("does not help to elect a node that lacks them, also after a restart", () => {
    const cluster = loseCommittedEntries();
    cluster.filter = ({ type }) => type === "Heartbeat";
    cluster.tick(2);
    cluster.stop(1);
    cluster.heal();
    cluster.restart(2);
    cluster.restart(3);
    cluster.tick(100);
    expect(cluster.at(2).status.isRecovering).toBe(true);
    expect(getLeaders(cluster)).toEqual([]);

    cluster.restart(1);
    cluster.tick(100);
    expect(getLeaders(cluster)).toEqual([1]);
    expect(cluster.at(2).status.isRecovering).toBe(false);
    expect(cluster.at(2).disk.entries).toEqual(cluster.at(1).disk.entries);
  });

  it("catches up but counts towards no quorum while the other voter is down", () => {
    const cluster = loseCommittedEntries();
    cluster.tick(3);
    cluster.run(1, { proposals: [bytes("d")] });
    expect(cluster.at(2).status).toMatchObject({ isRecovering: true, lastIndex: 6 });
    expect(cluster.at(1).status).toMatchObject({ role: "leader", commitIndex: 4 });
    cluster.tick(100);
    expect(getLeaders(cluster)).toEqual([]);
    expect(cluster.at(2).status.isRecovering).toBe(true);
  });

  it("votes and counts again once the others have committed its barrier", () => {
    const cluster = loseCommittedEntries();
    cluster.restart(3);
    cluster.tick(5);
    expect(cluster.at(2).status).toMatchObject({
      isRecovering: false,
      commitIndex: 5,
      votedFor: 1,
    });
    cluster.stop(3);
    cluster.run(1, { proposals: [bytes("d")] });
    expect(cluster.at(1).status.commitIndex).toBe(6);
    cluster.stop(1);
    cluster.restart(3);
    cluster.tick(100);
    expect(getLeaders(cluster)).toEqual([2]);
  });

  it("acknowledges nothing to a leader that has not reset its progress", () => {
    const cluster = loseCommittedEntries();
    const sent = new Set<string>();
    cluster.filter = ({ from, type }) => {
      if (from === 2) sent.add(type);
      return type !== "Recover";
    };
    cluster.tick(2);
    cluster.run(1, { proposals: [bytes("d")] });
    cluster.tick(2);
    expect([...sent]).toEqual(["Recover"]);
  });

  it("sends Recover only after the recovering state is durable", () => {
    const follower = loseCommittedEntries().at(2);
    const heartbeat = { type: "Heartbeat", group: 0, from: 1, to: 2, term: 1 } as const;
    expect(follower.receive({ ...heartbeat, commitIndex: 4, readRound: 0 })).toEqual([]);
    expect(follower.sync()).toMatchObject([{ type: "Recover" }]);
  });

  it("responds to heartbeats only after the end of the recovery is durable", () => {
    const cluster = loseCommittedEntries();
    const withheld: Message[] = [];
    cluster.filter = (message) =>
      message.type !== "RecoverResponse" || message.index === 0 || withheld.push(message) === 0;
    cluster.restart(3);
    cluster.tick(5);
    const follower = cluster.at(2);
    const envelope = { group: 0, from: 1, to: 2, term: 1 };
    const heartbeat = { type: "Heartbeat", ...envelope, commitIndex: 5, readRound: 0 } as const;
    follower.receive(withheld[0] as Message);
    expect(follower.receive(heartbeat)).toEqual([]);
    expect(follower.sync()).toMatchObject([{ type: "HeartbeatResponse" }]);
    expect(follower.receive(heartbeat)).toMatchObject([{ type: "HeartbeatResponse" }]);
  });

  it("requests a read index only once it has recovered", () => {
    const cluster = loseCommittedEntries();
    cluster.tick(3);
    expect(cluster.at(2).status).toMatchObject({ isRecovering: true, leaderId: 1 });
    expect(cluster.at(2).step({ reads: [{ id: 1, lease: false }] })).toEqual([]);
    cluster.tick(3);
    expect(cluster.at(2).reads).toEqual([]);
    cluster.restart(3);
    cluster.tick(5);
    expect(cluster.at(2).reads).toEqual([{ id: 1, index: 5, rejection: null }]);
  });

  it("recovers although acknowledgements from before the loss arrive late", () => {
    const acknowledgements: Message[] = [];
    const cluster = loseCommittedEntries((early) => {
      early.filter = (message) => {
        if (message.type === "AppendEntriesResponse") acknowledgements.push(message);
        return true;
      };
    });
    cluster.filter = ({ type }) => type !== "AppendEntries";
    cluster.tick(2);
    cluster.drain(acknowledgements);
    expect(cluster.at(1).progress(2).matchIndex).toBe(4);
    cluster.heal();
    cluster.restart(3);
    cluster.tick(8);
    expect(cluster.at(2).status).toMatchObject({
      isRecovering: false,
      currentTerm: 1,
      lastIndex: 5,
    });
  });

  it("recovers from a second loss under the same leader", () => {
    const cluster = loseCommittedEntries();
    cluster.restart(3);
    cluster.tick(5);
    loseTail(cluster, 2, 1);
    cluster.at(2).disk.hardState = { currentTerm: 1, votedFor: 0, commitIndex: 1 };
    cluster.restart(2);
    cluster.tick(8);
    expect(cluster.at(2).status).toMatchObject({ isRecovering: false, commitIndex: 6 });
  });

  it("notices again if it also loses its recovering state", () => {
    const cluster = loseCommittedEntries();
    cluster.filter = ({ type }) => type !== "AppendEntries";
    cluster.tick(2);
    expect(cluster.at(1).progress(2).matchIndex).toBe(0);
    cluster.at(2).disk.hardState = { currentTerm: 1, votedFor: 0, commitIndex: 1 };
    cluster.restart(2);
    cluster.tick(2);
    expect(cluster.at(2).status.isRecovering).toBe(true);
  });

  it("does not count as a remaining voter until it knows that it has recovered", () => {
    const cluster = loseCommittedEntries();
    cluster.filter = (message) => message.type !== "RecoverResponse" || message.index === 0;
    cluster.restart(3);
    cluster.tick(25);
    expect(cluster.at(2).status).toMatchObject({ isRecovering: true, lastIndex: 5 });
    expect(cluster.change(1, change("r3"), true)).toMatchObject({ rejection: "wouldLoseQuorum" });
  });

  it("does not block a healthy quorum with a delayed Recover, even without checkQuorum", () => {
    const cluster = new TestCluster(3, { checkQuorum: false });
    cluster.elect(1);
    cluster.stop(3);
    cluster.drain([{ type: "Recover", group: 0, from: 2, to: 1, term: 1, recoveryId: 7 }]);
    cluster.tick(100);
    const { commitIndex, lastIndex } = cluster.leader.status;
    expect(commitIndex).toBe(lastIndex);
  });
});

describe("detecting lost entries", () => {
  it("notices a rollback to a longer log before committing its overwritten entries", () => {
    const cluster = new TestCluster(3, { checkQuorum: false, preVote: false });
    cluster.elect(2);
    cluster.filter = () => false;
    cluster.run(2, { proposals: ["w", "x", "y", "z"].map((text) => bytes(text)) });
    const { disk } = cluster.at(2);
    const backup = { entries: [...disk.entries], hardState: disk.hardState };
    cluster.filter = ({ from, to }) => from !== 2 && to !== 2;
    cluster.elect(1);
    cluster.heal();
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.tick(3);
    expect(cluster.at(2).status).toMatchObject({ lastIndex: 3, commitIndex: 3 });

    cluster.at(2).disk.entries.splice(0, Infinity, ...backup.entries);
    cluster.at(2).disk.hardState = backup.hardState;
    cluster.restart(2);
    cluster.filter = ({ type }) => type === "Heartbeat";
    cluster.tick(1);
    expect(cluster.at(2).status).toMatchObject({ isRecovering: true, lastIndex: 5 });
    expect(cluster.at(2).status.commitIndex).toBeLessThanOrEqual(1);
    cluster.heal();
    cluster.tick(5);
    expect(cluster.at(2).status.isRecovering).toBe(false);
    expect(cluster.at(2).disk.entries).toEqual(cluster.at(1).disk.entries);
  });

  it("notices the loss of entries that are not committed yet, after rejecting an append", () => {
    const cluster = new TestCluster(5);
    cluster.elect(1);
    for (const id of [3, 4, 5]) cluster.stop(id);
    cluster.run(1, { proposals: [bytes("a")] });
    loseTail(cluster, 2, 1);
    cluster.run(1, { proposals: [bytes("b")] });
    cluster.tick(1);
    expect(cluster.at(2).status.isRecovering).toBe(true);
    cluster.restart(3);
    cluster.tick(3);
    expect(cluster.at(1).status.commitIndex).toBe(1);
  });

  it("checks only the length of the log if the leader had compacted the entry", () => {
    const follower = loseCommittedEntries().at(2);
    const heartbeat = { type: "Heartbeat", group: 0, from: 1, to: 2, term: 1 } as const;
    const unverified = { ...heartbeat, commitIndex: 0, readRound: 0, acknowledgedTerm: 0 };
    follower.receive({ ...unverified, acknowledgedIndex: 1 });
    expect(follower.status).toMatchObject({ isRecovering: false, isDiverged: false });
    follower.receive({ ...unverified, acknowledgedIndex: 2 });
    expect(follower.status.isRecovering).toBe(true);
  });

  it("raises no alarm when all messages arrive again in reverse order", () => {
    const cluster = new TestCluster(3);
    const messages: Message[] = [];
    cluster.filter = (message) => messages.push(message) > 0;
    for (const leader of [1, 2]) {
      cluster.elect(leader);
      for (const text of ["a", "b"]) {
        cluster.run(leader, { proposals: [bytes(text)] });
        cluster.tick(1);
      }
    }
    cluster.heal();
    cluster.restart(3);
    cluster.drain(messages.reverse());
    for (const id of [1, 2, 3])
      expect(cluster.at(id).status).toMatchObject({ isRecovering: false, isDiverged: false });
  });
});
