import { describe, expect, it } from "vitest";
import { entry, Group } from "./group.ts";

describe("RaftOracle", () => {
  it("accepts a correct run", () => {
    const group = new Group();
    group.run(2);
    group.restart(2, { currentTerm: 1, votedFor: 1, commitIndex: 1 }, [0, 1, 1]);
    group.apply(2, entry(1, 1, "e1"), entry(2, 1, "e2"));
    group.elect(2, 2, [3]);
    group.append(2, entry(3, 2));
    group.append(3, entry(1, 1, "e1"), entry(2, 1, "e2"), entry(3, 2));
    group.commit(2, 3);
    group.commit(3, 2);
    expect(group.oracle.committedIndex).toBe(3);
    expect(group.oracle.latestTermLedBy(2)).toBe(2);
  });

  it("detects two leaders or two votes in a term, and an unelected leader", () => {
    const group = new Group();
    group.elect(1, 1, [2]);
    group.campaign(3, 1);
    expect(() => group.vote(2, 1, 3)).toThrow(/vote/);
    expect(() => group.emit(3, { type: "role", role: "leader", term: 1, leaderId: 3 })).toThrow(
      /election safety/,
    );
    expect(() => new Group().elect(1, 1, [])).toThrow(/not a quorum/);
    expect(() => new Group().emit(3, { type: "leader", term: 1, leaderId: 2 })).toThrow(
      /has not won/,
    );
  });

  it("does not count pre-votes or denied votes", () => {
    const group = new Group();
    const pre = {
      type: "vote",
      ballot: "preVote",
      granted: true,
      term: 1,
      candidate: 1,
      lastLogIndex: 0,
      lastLogTerm: 0,
      votedFor: 0,
    } as const;
    group.emit(2, pre);
    group.emit(2, { ...pre, candidate: 3 });
    group.emit(2, { ...pre, ballot: "vote", granted: false, candidate: 3 });
    group.vote(2, 1, 1);
    expect(() => group.elect(3, 1, [])).toThrow(/not a quorum/);
  });

  it("detects a vote for a candidate whose log is behind", () => {
    const group = new Group();
    group.run(2);
    expect(() => group.vote(2, 2, 3, 1, 1)).toThrow(/whose log ends at 1 of term 1/);
    group.vote(2, 2, 3, 1, 2);
  });

  it("detects the loss of a vote that an election depended on", () => {
    const forgetful = new Group();
    forgetful.elect(1, 1, [2]);
    expect(() => forgetful.restart(2, { currentTerm: 0, votedFor: 0, commitIndex: 0 })).toThrow(
      /not a quorum/,
    );
    const spare = new Group();
    spare.elect(1, 1, [2, 3]);
    spare.restart(2, { currentTerm: 0, votedFor: 0, commitIndex: 0 });
    expect(() => spare.restart(1, { currentTerm: 0, votedFor: 0, commitIndex: 0 })).toThrow(
      /restarted in term 0/,
    );
  });

  it("detects log matching violations and entries that no leader created", () => {
    const group = new Group();
    group.elect(1, 1, [2]);
    group.append(1, entry(1, 1, "a"), entry(2, 1, "x"));
    expect(() => group.append(2, entry(1, 1, "b"))).toThrow(/log matching/);
    group.append(3, entry(1, 1, "a"));
    expect(() => group.append(3, entry(2, 1, "y"))).toThrow(/log matching/);
    expect(() => group.append(2, entry(1, 3, "z"))).toThrow(/created entry 1 of term 3/);
  });

  it("requires a leader to have only the entries committed before its term", () => {
    const group = new Group();
    group.campaign(3, 1);
    group.vote(2, 1, 3);
    group.elect(1, 2, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 2, "a"));
    group.commit(1, 1);
    // Node 3 learns late that it won an older election. This is harmless: no node will follow it.
    group.emit(3, { type: "role", role: "leader", term: 1, leaderId: 3 });
    // Node 3 falsely claims to have the entry.
    group.campaign(3, 3);
    group.vote(2, 3, 3, 1, 2);
    expect(() => group.emit(3, { type: "role", role: "leader", term: 3, leaderId: 3 })).toThrow(
      /leader completeness/,
    );
  });

  it("detects the truncation of an entry committed locally or elsewhere", () => {
    const group = new Group();
    group.elect(1, 1, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 1, "a"));
    group.commit(1, 1);
    const truncate = {
      type: "truncate",
      index: 1,
      existingTerm: 1,
      newTerm: 2,
      durableIndex: 1,
      lastIndex: 1,
    } as const;
    expect(() => group.emit(1, truncate)).toThrow(/had committed/);
    expect(() => group.emit(2, truncate)).toThrow(/the cluster has committed/);
  });

  it("lets an old leader overwrite a copy that a later commit did not count", () => {
    const group = new Group([1, 2, 3, 4, 5]);
    const first = entry(1, 1, "a");
    group.elect(5, 1, [1, 4]);
    for (const id of [5, 2]) group.append(id, first);
    group.elect(3, 2, [1, 4]);
    group.append(3, entry(1, 2, "b"));
    group.elect(2, 3, [1, 4], 1, 1);
    for (const id of [1, 4]) group.append(id, first);
    for (const id of [2, 1, 4]) group.append(id, entry(2, 3));
    group.commit(2, 2);
    const truncate = {
      type: "truncate",
      index: 1,
      existingTerm: 1,
      newTerm: 2,
      durableIndex: 1,
      lastIndex: 1,
    } as const;
    // Node 3's messages from term 2 arrive late.
    group.emit(5, { type: "role", role: "follower", term: 2, leaderId: 3 });
    group.emit(5, truncate);
    group.append(5, entry(1, 2, "b"));
    expect(() => group.emit(4, truncate)).toThrow(/the cluster has committed/);
  });

  it("detects commits without a quorum, of an old term (figure 8) or without a leader", () => {
    const group = new Group();
    group.elect(1, 1, [2]);
    group.append(1, entry(1, 1, "a"));
    expect(() => group.commit(1, 1)).toThrow(/a quorum never held/);
    const old = new Group();
    old.elect(1, 1, [2]);
    for (const id of [1, 2]) old.append(id, entry(1, 1, "a"));
    expect(() => old.commit(2, 1)).toThrow(/no leader has committed/);
    old.elect(2, 2, [1], 1, 1);
    expect(() => old.commit(2, 1)).toThrow(/of term 1 by counting/);
  });

  it("detects invalid commits, divergent applies and gaps", () => {
    const group = new Group();
    const entries = group.run(1);
    expect(() => group.commit(3, 1)).toThrow(/does not have/);
    expect(() => group.commit(2, 1)).toThrow(/moved its commit index back/);
    expect(() => group.apply(3, entry(2, 1))).toThrow(/after 0/);
    expect(() => group.apply(3, entry(1, 1, "b"))).toThrow(/state-machine safety/);
    group.apply(3, ...entries);
    expect(() => group.apply(3, entry(2, 1))).toThrow(/before it was committed/);
  });

  it("detects a recovered log that mixes entries of two logs", () => {
    const group = new Group();
    group.elect(1, 1, [2]);
    group.append(1, entry(1, 1));
    group.elect(2, 2, [3]);
    group.append(2, entry(1, 2), entry(2, 2));
    const state = { currentTerm: 2, votedFor: 2, commitIndex: 0 };
    group.restart(3, state, [0, 2, 2]);
    expect(() => group.restart(3, state, [0, 1, 2])).toThrow(
      /phantom entry: .* entry 2 of term 2 after the wrong predecessor/,
    );
  });

  it("detects phantom entries, lost entries and a bad commit index after a restart", () => {
    const group = new Group();
    expect(() => group.restart(1, { currentTerm: 1, votedFor: 0, commitIndex: 0 }, [0, 1])).toThrow(
      /phantom/,
    );
    group.run(2);
    expect(() =>
      group.restart(1, { currentTerm: 1, votedFor: 1, commitIndex: 3 }, [0, 1, 1]),
    ).toThrow(/commit index 3/);
    // Three nodes hold the entry, so one may lose it.
    group.append(3, entry(1, 1, "e1"), entry(2, 1, "e2"));
    group.restart(2, { currentTerm: 1, votedFor: 1, commitIndex: 0 }, [0, 1]);
    expect(() => group.restart(3, { currentTerm: 1, votedFor: 0, commitIndex: 0 })).toThrow(
      /restarted without entry 2/,
    );
  });

  it("detects impossible messages and ignores late ones", () => {
    const group = new Group();
    const message = {
      type: "Heartbeat",
      group: 0,
      from: 1,
      to: 2,
      term: 1,
      commitIndex: 9,
      readRound: 0,
    } as const;
    group.emit(2, { type: "drop", message, reason: "staleTerm" });
    expect(() => group.emit(2, { type: "drop", message, reason: "malformed" })).toThrow(
      /no correct node sends/,
    );
  });
});
