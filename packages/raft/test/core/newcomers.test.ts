import { describe, expect, it } from "vitest";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.js";
import { append, install, only, preVote, requestVote, snapshotOf, timeoutNow } from "./messages.js";

const newcomer = { nonVotingUntilIndex: Number.MAX_SAFE_INTEGER };

/** Node 1 has gone on alone. Nodes 2 and 3, voters once, join again with empty disks, and get the log up to where they still were. */
function rejoined(): TestCluster {
  const made = new TestCluster(group([1]), { maxAppendBytes: 1 });
  made.elect(1);
  for (const id of [2, 3]) {
    made.join(id);
    made.change(1, change(`v${id}`));
  }
  const { lastIndex } = made.at(1).status;
  for (const id of [3, 2]) made.change(1, change(`r${id}`));
  for (const id of [2, 3]) made.join(id, newcomer);
  made.filter = (message) =>
    message.type !== "AppendEntries" || message.entries.every(({ index }) => index <= lastIndex);
  for (const id of [2, 3]) made.change(1, change(`l${id}`));
  made.tick(2);
  for (const id of [2, 3])
    expect(made.at(id).status).toMatchObject({ lastIndex, configuration: group([1, 2, 3]) });
  return made;
}

const leaders = (made: TestCluster): number[] =>
  [...made.replicas.values()].filter(({ status }) => status.role === "leader").map(({ id }) => id);

describe("nodes that were voters once and join again with empty disks", () => {
  it.each(["", ", restarted in between"])(
    "do not elect each other by the configuration of old%s",
    (restarted) => {
      const made = rejoined();
      if (restarted !== "") for (const id of [2, 3]) made.restart(id);
      made.cut(1);
      made.tick(60);
      expect(leaders(made)).toEqual([1]);
      made.heal();
      made.tick(5);
      for (const id of [2, 3]) made.change(1, change(`v${id}`));
      made.stop(1);
      made.tick(60);
      expect(leaders(made)).toHaveLength(2);
    },
  );
});

describe("a newcomer", () => {
  const make = (): TestReplica =>
    new TestReplica(3, { configuration: group([]), hardState: newcomer });

  it("neither votes nor stands until it holds what was committed when a leader first spoke to it", () => {
    const node = make();
    const leader = { from: 1, to: 3, term: 1 };
    node.answer(append(leader, [9, 1], [1], 9));
    node.answer(append(leader, [0, 0], [1, 1], 12));
    node.step({ forgetLeader: true });
    const refused = node.answer(
      preVote({ from: 2, to: 3, term: 2 }, 99, 1),
      requestVote({ from: 2, to: 3, term: 2 }, 99, 1),
    );
    expect(refused).toMatchObject([{ granted: false }, { granted: false }]);
    node.answer(append({ ...leader, term: 2 }, [2, 1], [1, 1, 1, 1, 1, 1, 1], 12));
    node.step({ forgetLeader: true });
    expect(
      only("RequestVoteResponse", node.answer(requestVote({ from: 2, to: 3, term: 3 }, 99, 1))),
    ).toMatchObject([{ granted: true }]);
  });

  it("votes for a candidate that knows so much to be committed: by its configuration, the newcomer has the vote again", () => {
    const node = make();
    node.answer(append({ from: 1, to: 3, term: 1 }, [9, 1], [1], 9));
    // What the leader told is kept: there may be none any more to tell it again.
    node.restart();
    const ask = (term: number, commitIndex: number) =>
      only(
        "RequestVoteResponse",
        node.answer({
          ...requestVote({ from: 2, to: 3, term }, 20, 1),
          commitIndex,
          commitTerm: 1,
        }),
      );
    expect(ask(2, 8)).toMatchObject([{ granted: false }]);
    expect(ask(3, 9)).toMatchObject([{ granted: true }]);
  });

  it("does not campaign when it is told to", () => {
    const made = rejoined();
    made.cut(2);
    const { currentTerm: term } = made.at(2).status;
    made.run(2, { campaign: true });
    made.run(2, { messages: [timeoutNow({ from: 1, to: 2, term })] });
    expect(made.at(2).status).toMatchObject({ role: "follower", currentTerm: term });
  });

  it("acknowledges no snapshot, which may be older than its membership, before an append has told how far the log is committed", () => {
    const node = make();
    const leader = { from: 1, to: 3, term: 1 };
    node.disk.snapshots.push({ metadata: snapshotOf(5, 1), state: [] });
    expect(node.answer(install(leader, snapshotOf(5, 1)))).toEqual([]);
    expect(node.status).toMatchObject({ lastIndex: 5, configuration: group([1, 2, 3]) });
    node.step({ forgetLeader: true, campaign: true });
    expect(node.status.role).toBe("follower");
    expect(node.answer(append(leader, [5, 1], [1], 6))).toMatchObject([
      { type: "AppendEntriesResponse", rejected: false, index: 6 },
    ]);
    node.step({ forgetLeader: true, campaign: true });
    expect(node.status.role).toBe("preCandidate");
  });

  it("gets on with a snapshot all the same", () => {
    const made = new TestCluster(1);
    made.elect(1);
    made.run(1, { proposals: [bytes("a"), bytes("b")] });
    made.join(4, newcomer);
    made.cut(4);
    made.change(1, change("l4"));
    made.settle(made.at(1).takeSnapshot(made.at(1).status.lastIndex));
    const heard: string[] = [];
    made.filter = ({ to, type }) => to !== 4 || heard.push(type) > 0;
    made.tick(4);
    expect(heard.filter((type) => type !== "Heartbeat")[0]).toBe("InstallSnapshot");
    expect(made.at(1).progress(4)).toMatchObject({
      state: "replicate",
      matchIndex: made.at(1).status.lastIndex,
    });
    expect(made.at(4).state).toEqual(["a", "b"]);
  });
});
