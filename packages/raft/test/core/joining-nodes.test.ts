import { describe, expect, it } from "vitest";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";
import {
  append,
  createSnapshot,
  install,
  only,
  preVote,
  requestVote,
  timeoutNow,
} from "./messages.ts";

const joiningHardState = { nonVotingUntilIndex: Number.MAX_SAFE_INTEGER };

/**
 * Creates a cluster in which former voters 2 and 3 have rejoined with empty disks. They have
 * received the log only up to the point where they were still voters.
 */
function createRejoinedCluster(): TestCluster {
  const cluster = new TestCluster(group([1]), { maxAppendBytes: 1 });
  cluster.elect(1);
  for (const id of [2, 3]) {
    cluster.join(id);
    cluster.change(1, change(`v${id}`));
  }
  const { lastIndex } = cluster.at(1).status;
  for (const id of [3, 2]) cluster.change(1, change(`r${id}`));
  for (const id of [2, 3]) cluster.join(id, joiningHardState);
  cluster.filter = (message) =>
    message.type !== "AppendEntries" ||
    message.prevLogIndex > lastIndex ||
    message.entries.every(({ index }) => index <= lastIndex);
  for (const id of [2, 3]) cluster.change(1, change(`l${id}`));
  cluster.tick(2);
  for (const id of [2, 3])
    expect(cluster.at(id).status).toMatchObject({ lastIndex, configuration: group([1, 2, 3]) });
  return cluster;
}

const leaders = (cluster: TestCluster): number[] =>
  [...cluster.replicas.values()]
    .filter(({ status }) => status.role === "leader")
    .map(({ id }) => id);

describe("former voters that rejoin with empty disks", () => {
  it.each(["", ", restarted in between"])(
    "do not elect a leader under their old configuration%s",
    (restarted) => {
      const cluster = createRejoinedCluster();
      if (restarted !== "") for (const id of [2, 3]) cluster.restart(id);
      cluster.partition(1);
      cluster.tick(60);
      expect(leaders(cluster)).toEqual([1]);
      cluster.heal();
      cluster.tick(5);
      for (const id of [2, 3]) cluster.change(1, change(`v${id}`));
      cluster.stop(1);
      cluster.tick(60);
      expect(leaders(cluster)).toHaveLength(2);
    },
  );
});

describe("a joining node", () => {
  const createJoiningNode = (): TestReplica =>
    new TestReplica(3, { configuration: group([]), hardState: joiningHardState });

  it("does not vote until it reaches the first commit index that a leader sent", () => {
    const node = createJoiningNode();
    const leader = { from: 1, to: 3, term: 1 };
    node.receiveAndSync(append(leader, [9, 1], [1], 9));
    node.receiveAndSync(append(leader, [0, 0], [1, 1], 12));
    node.step({ forgetLeader: true });
    const responses = node.receiveAndSync(
      preVote({ from: 2, to: 3, term: 2 }, 99, 1),
      requestVote({ from: 2, to: 3, term: 2 }, 99, 1),
    );
    expect(responses).toMatchObject([{ granted: false }, { granted: false }]);
    node.receiveAndSync(append({ ...leader, term: 2 }, [2, 1], [1, 1, 1, 1, 1, 1, 1], 12));
    node.step({ forgetLeader: true });
    expect(
      only(
        "RequestVoteResponse",
        node.receiveAndSync(requestVote({ from: 2, to: 3, term: 3 }, 99, 1)),
      ),
    ).toMatchObject([{ granted: true }]);
  });

  it("votes for a candidate whose commit index has reached that index", () => {
    const node = createJoiningNode();
    node.receiveAndSync(append({ from: 1, to: 3, term: 1 }, [9, 1], [1], 9));
    // The index is persisted, since there may be no leader to send it again.
    node.restart();
    const sendVoteRequest = (term: number, commitIndex: number) =>
      only(
        "RequestVoteResponse",
        node.receiveAndSync({
          ...requestVote({ from: 2, to: 3, term }, 20, 1),
          commitIndex,
          commitTerm: 1,
        }),
      );
    expect(sendVoteRequest(2, 8)).toMatchObject([{ granted: false }]);
    expect(sendVoteRequest(3, 9)).toMatchObject([{ granted: true }]);
  });

  it("ignores campaign requests and TimeoutNow", () => {
    const cluster = createRejoinedCluster();
    cluster.partition(2);
    const { currentTerm: term } = cluster.at(2).status;
    cluster.run(2, { campaign: true });
    cluster.run(2, { messages: [timeoutNow({ from: 1, to: 2, term })] });
    expect(cluster.at(2).status).toMatchObject({ role: "follower", currentTerm: term });
  });

  it("does not acknowledge a snapshot until an append has reported the commit index", () => {
    const node = createJoiningNode();
    const leader = { from: 1, to: 3, term: 1 };
    node.disk.snapshots.push({ metadata: createSnapshot(5, 1), state: [] });
    expect(node.receiveAndSync(install(leader, createSnapshot(5, 1)))).toEqual([]);
    expect(node.status).toMatchObject({ lastIndex: 5, configuration: group([1, 2, 3]) });
    node.step({ forgetLeader: true, campaign: true });
    expect(node.status.role).toBe("follower");
    expect(node.receiveAndSync(append(leader, [5, 1], [1], 6))).toMatchObject([
      { type: "AppendEntriesResponse", rejected: false, index: 6 },
    ]);
    node.step({ forgetLeader: true, campaign: true });
    expect(node.status.role).toBe("preCandidate");
  });

  it("catches up when the first message from the leader is a snapshot", () => {
    const cluster = new TestCluster(1);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a"), bytes("b")] });
    cluster.join(4, joiningHardState);
    cluster.partition(4);
    cluster.change(1, change("l4"));
    cluster.drain(cluster.at(1).takeSnapshot(cluster.at(1).status.lastIndex));
    const received: string[] = [];
    cluster.filter = ({ to, type }) => to !== 4 || received.push(type) > 0;
    cluster.tick(4);
    expect(received.filter((type) => type !== "Heartbeat")[0]).toBe("InstallSnapshot");
    expect(cluster.at(1).progress(4)).toMatchObject({
      state: "replicate",
      matchIndex: cluster.at(1).status.lastIndex,
    });
    expect(cluster.at(4).state).toEqual(["a", "b"]);
  });
});
