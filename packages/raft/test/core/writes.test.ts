import { describe, expect, it } from "vitest";
import { bytes, TestReplica } from "./cluster.ts";
import { createLeader, createReplicatingLeader } from "./leader.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  install,
  preVote,
  requestVote,
} from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };

describe("the write of a step", () => {
  it("is absent if nothing changed and no message waits for storage", () => {
    const replica = new TestReplica(1);
    replica.step({ ticks: 5 });
    replica.receiveAndSync(heartbeat(route));
    replica.receive(heartbeat(route));
    expect(replica.writes).toEqual([]);
  });

  it("syncs the term and vote before the vote is sent", () => {
    const replica = new TestReplica(1);
    replica.receive(requestVote(route));
    expect(replica.writes).toMatchObject([
      {
        sequence: 1,
        hardState: { currentTerm: 1, votedFor: 2, commitIndex: 0 },
        entries: [],
        snapshot: null,
        lazy: false,
      },
    ]);
    expect(replica.writes[0]?.releases).toMatchObject([
      { type: "RequestVoteResponse", granted: true },
    ]);
    replica.receive(requestVote({ ...route, from: 3 }));
    // The rejection changes no state. It only waits for the previous write.
    expect(replica.writes[1]).toMatchObject({ sequence: 2, hardState: null, lazy: true });
  });

  it("syncs a vote in a term that it has already stored", () => {
    const replica = new TestReplica(1, { log: [1] });
    // Node 3 has an empty log, so its request raises the term but gets no vote.
    replica.receiveAndSync(requestVote({ from: 3, to: 1, term: 2 }));
    replica.receive(requestVote({ ...route, term: 2 }, 1, 1));
    expect(replica.writes).toMatchObject([
      { hardState: { currentTerm: 2, votedFor: 2 }, lazy: false, releases: [{ granted: true }] },
    ]);
  });

  it("syncs a new term", () => {
    const replica = new TestReplica(1);
    replica.receive(heartbeat(route));
    expect(replica.writes).toMatchObject([
      { hardState: { currentTerm: 1, votedFor: 0 }, lazy: false, releases: [] },
    ]);
  });

  it("syncs entries before they are acknowledged", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.receive(append(route, [0, 0], [1, 1]));
    expect(replica.writes).toMatchObject([
      { hardState: null, entries: [{ index: 1 }, { index: 2 }], lazy: false },
    ]);
    expect(replica.writes[0]?.releases).toEqual([accepted({ from: 1, to: 2, term: 1 }, 2)]);
  });

  it("syncs a snapshot together with its commit index", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.receive(install(route, createSnapshot(5, 1)));
    expect(replica.writes).toMatchObject([
      { snapshot: { index: 5 }, hardState: { commitIndex: 5 }, entries: [], lazy: false },
    ]);
  });

  it("contains only the last of two snapshots in one step", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.receive(install(route, createSnapshot(5, 1)), install(route, createSnapshot(9, 1)));
    expect(replica.writes).toMatchObject([
      { snapshot: { index: 9 }, hardState: { commitIndex: 9 } },
    ]);
  });

  it("does not sync when only the commit index changed", () => {
    const replica = new TestReplica(1, { log: [1, 1] });
    replica.receive(heartbeat(route, 2));
    expect(replica.writes).toMatchObject([
      { hardState: { currentTerm: 1, commitIndex: 2 }, lazy: true, releases: [] },
    ]);
  });

  it("includes the commit index of earlier entries with new entries", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.receive(append(route, [0, 0], [1]));
    replica.receive(append(route, [1, 1], [1], 1));
    expect(replica.writes[1]).toMatchObject({
      hardState: { commitIndex: 1 },
      entries: [{ index: 2 }],
      lazy: false,
    });
  });

  it("does not sync for a pre-vote response", () => {
    const replica = new TestReplica(1);
    replica.receive(preVote({ ...route, term: 1 }));
    expect(replica.writes).toMatchObject([{ hardState: null, entries: [], lazy: true }]);
  });

  it("combines all changes of the step", () => {
    const leader = createReplicatingLeader();
    leader.sync();
    leader.step({
      proposals: ["a", "b", "c"].map(bytes),
      messages: [accepted({ ...route, from: 3 }, 1)],
      ticks: 1,
      reads: [{ id: 1, lease: false }],
    });
    expect(leader.writes).toMatchObject([{ entries: [{ index: 2 }, { index: 3 }, { index: 4 }] }]);
  });

  it("has consecutive sequence numbers", () => {
    const leader = createLeader();
    const sequences = ["a", "b", "c"].map((text) => {
      leader.step({ proposals: [bytes(text)] });
      return leader.writes.at(-1)?.sequence ?? 0;
    });
    expect(sequences.map((sequence) => sequence - (sequences[0] ?? 0))).toEqual([0, 1, 2]);
  });
});

describe("the apply range of a step", () => {
  it("waits for the previous range and batches the commits in between", () => {
    const replica = new TestReplica(1, { log: [1, 1, 1, 1], hardState: { currentTerm: 1 } });
    replica.holdApply = true;
    replica.receiveAndSync(heartbeat(route, 1));
    expect(replica.applying).toMatchObject({ from: 1, to: 1 });
    replica.receiveAndSync(heartbeat(route, 4));
    expect(replica.applying).toMatchObject({ from: 1, to: 1 });
    replica.finishApply();
    expect(replica.applying).toMatchObject({ from: 2, to: 4 });
  });

  it("includes cached entries up to maxApplyBytes, and only indexes for uncached ones", () => {
    const replica = new TestReplica(1, { log: [1, 1], options: { maxApplyBytes: 50 } });
    replica.holdApply = true;
    replica.receiveAndSync(append(route, [2, 1], [1, 1, 1, 1], 6));
    expect(replica.applying).toEqual({ from: 1, to: 2, entries: null, hasNext: false });
    replica.finishApply();
    expect(replica.applying).toMatchObject({
      from: 3,
      to: 4,
      entries: [{ index: 3 }, { index: 4 }],
      hasNext: true,
    });
    replica.finishApply();
    expect(replica.applying).toMatchObject({ from: 5, to: 6, hasNext: false });
  });

  it("excludes committed entries that are not durable locally", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.holdApply = true;
    replica.receive(append(route, [0, 0], [1, 1], 2));
    expect(replica.applying).toBeNull();
    replica.sync();
    expect(replica.applying).toMatchObject({ from: 1, to: 2 });
  });
});

describe("completeWrite", () => {
  const follower = (): TestReplica => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 1 } });
    replica.holdRestore = true;
    return replica;
  };

  it("releases the same messages as a step on a follower", () => {
    const [direct, stepped] = [follower(), follower()];
    for (const replica of [direct, stepped]) replica.receive(append(route, [0, 0], [1, 1]));
    expect(direct.core.completeWrite(1)).toEqual(stepped.sync());
    expect(direct.status).toEqual(stepped.status);
    // Reporting the same write again releases nothing.
    expect(direct.step({ durableSequence: 1 })).toEqual([]);
  });

  it.each([
    [
      "the entries are committed and can now be applied",
      (replica: TestReplica) => replica.receive(append(route, [0, 0], [1, 1], 2)),
    ],
    [
      "a snapshot must be restored",
      (replica: TestReplica) => replica.receive(install(route, createSnapshot(5, 1))),
    ],
    ["the write is a candidate's own vote", (replica: TestReplica) => replica.step({ ticks: 40 })],
  ])("requires a step if %s", (_, begin) => {
    const replica = follower();
    begin(replica);
    expect(replica.core.completeWrite(1)).toBeNull();
    const stepped = follower();
    begin(stepped);
    expect(replica.sync()).toEqual(stepped.sync());
  });
});
