import { describe, expect, it } from "vitest";
import type { AppendEntries, Message } from "../../src/index.ts";
import { bytes, TestCluster, texts } from "./cluster.ts";

const read = (id: number) => ({ id, lease: false });

describe("replication", () => {
  it("commits through a quorum and applies everywhere, in order (Raft §5.3)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a"), bytes("b")] });
    cluster.run(1, { proposals: [bytes("c")] });
    for (const id of [1, 2, 3]) expect(texts(cluster.at(id).applied)).toEqual(["a", "b", "c"]);
  });

  it("acknowledges only durable appends (invariant: persist before acknowledging)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    const append = cluster
      .at(1)
      .step({ proposals: [bytes("a")] })
      .find(({ to }) => to === 2);
    const follower = cluster.at(2);
    expect(follower.step({ messages: append === undefined ? [] : [append] })).toEqual([]);
    expect(follower.sync()).toMatchObject([
      { type: "AppendEntriesResponse", rejected: false, index: 2 },
    ]);
  });

  it("does not count the leader's own copy before it is durable", () => {
    const cluster = new TestCluster(3);
    const leader = cluster.elect(1);
    const messages = leader.step({ proposals: [bytes("a")] });
    const acknowledgement = messages.flatMap((m) =>
      m.to === 2 ? [...cluster.at(2).step({ messages: [m] }), ...cluster.at(2).sync()] : [],
    );
    leader.step({ messages: acknowledgement });
    expect(leader.core.status().commitIndex).toBe(1);
    leader.sync();
    expect(leader.core.status().commitIndex).toBe(2);
  });

  it("never commits an entry of an earlier term by counting (Raft §5.4.2, figure 8)", () => {
    // One entry per message, so that the old entry reaches a majority before the new term's no-op
    // does.
    const cluster = new TestCluster(5, { maxAppendBytes: 1, preVote: false, checkQuorum: false });
    cluster.elect(1);
    cluster.partition(1, 2);
    cluster.run(1, { proposals: [bytes("old")] });
    expect(cluster.at(2).core.status().lastIndex).toBe(2);
    cluster.filter = ({ from, to, type }) =>
      ![from, to].some((id) => id < 3) && type !== "AppendEntries";
    cluster.elect(5);
    expect(cluster.at(5).core.status()).toMatchObject({
      role: "leader",
      currentTerm: 2,
      lastIndex: 2,
    });
    // Drop acknowledgements of the new term's no-op, and deliver those of the old entry.
    const acknowledgesNoop = (message: Message): boolean =>
      message.type === "AppendEntriesResponse" && !message.rejected && message.index > 2;
    const acknowledged = new Set<number>();
    cluster.filter = (message) => {
      if (message.type === "AppendEntriesResponse" && !message.rejected && message.index === 2)
        acknowledged.add(message.from);
      return message.from !== 5 && message.to !== 5 && !acknowledgesNoop(message);
    };
    cluster.at(1).restart();
    // In the first campaign node 1 only learns the current term.
    cluster.elect(1);
    cluster.elect(1);
    expect(cluster.at(1).core.status()).toMatchObject({ role: "leader", currentTerm: 3 });
    cluster.tick(3);
    // Four of five nodes store the old entry, but it must not be committed.
    expect([...acknowledged].sort()).toEqual([3, 4]);
    expect(cluster.at(1).core.status().commitIndex).toBe(1);
    cluster.filter = ({ from, to }) => from !== 5 && to !== 5;
    cluster.tick(3);
    expect(cluster.at(1).core.status().commitIndex).toBe(3);
  });

  it("overwrites a follower's uncommitted entries with the leader's (Raft §5.3, figure 7)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(1);
    cluster.run(1, { proposals: [bytes("lost 1"), bytes("lost 2")] });
    cluster.elect(2);
    cluster.tick(12);
    cluster.elect(2);
    cluster.run(2, { proposals: [bytes("kept")] });
    expect(cluster.at(2).core.status().role).toBe("leader");
    cluster.heal();
    cluster.tick(3);
    for (const id of [1, 2, 3]) expect(texts(cluster.at(id).applied)).toEqual(["kept"]);
    expect(cluster.at(1).trace.some(({ type }) => type === "truncate")).toBe(true);
  });

  it("recovers from its disk after a restart", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a"), bytes("b")] });
    for (const id of [1, 2, 3]) cluster.at(id).restart();
    cluster.elect(3);
    cluster.run(3, { proposals: [bytes("c")] });
    for (const id of [1, 2, 3]) expect(texts(cluster.at(id).applied)).toEqual(["a", "b", "c"]);
  });

  it("replicates to a slow follower from storage after cache eviction", () => {
    const cluster = new TestCluster(3, {
      maxCacheBytes: 10,
      maxAppendBytes: 20,
      maxEntryBytes: 100,
      maxUncommittedBytes: 1000,
    });
    cluster.elect(1);
    cluster.partition(3);
    for (let i = 0; i < 20; i++) cluster.run(1, { proposals: [bytes(`entry ${i}`)] });
    cluster.heal();
    cluster.tick(3);
    expect(texts(cluster.at(3).applied)).toEqual(
      Array.from({ length: 20 }, (_, i) => `entry ${i}`),
    );
  });

  it("does not count the completion of an overwritten write (A→B→A)", () => {
    const follower = new TestCluster(3).at(3);
    const append = (from: number, term: number, entryTerm: number): AppendEntries => ({
      type: "AppendEntries",
      group: 0,
      from,
      to: 3,
      term,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [{ index: 1, term: entryTerm, kind: "command", data: bytes(`${entryTerm}`) }],
      leaderCommit: 0,
    });
    follower.step({ messages: [append(1, 1, 1)] });
    follower.step({ messages: [append(2, 2, 2)] });
    follower.step({ messages: [append(1, 3, 3)] });
    expect(follower.writes).toHaveLength(3);
    follower.sync(1);
    expect(follower.core.status().durableIndex).toBe(0);
    follower.sync(1);
    expect(follower.core.status().durableIndex).toBe(0);
    follower.sync(1);
    expect(follower.core.status().durableIndex).toBe(1);
  });

  it("rejects proposals over the limits in order, with the reason", () => {
    const cluster = new TestCluster(3, { maxEntryBytes: 4, maxUncommittedBytes: 2 * 256 + 6 });
    expect(cluster.at(1).core.step({ proposals: [bytes("a")] }).proposed).toMatchObject({
      count: 0,
      rejection: "notLeader",
    });
    const leader = cluster.elect(1);
    expect(leader.core.step({ proposals: [bytes("abcde")] }).proposed).toMatchObject({
      count: 0,
      rejection: "entryTooLarge",
    });
    const result = leader.core.step({
      proposals: [bytes("abcd"), bytes("ef"), bytes("g")],
    }).proposed;
    expect(result).toMatchObject({ count: 2, firstIndex: 2, rejection: "tooManyUncommittedBytes" });
  });

  it("drops malformed appends and caps the commit index at the last entry", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    const forged = {
      type: "AppendEntries",
      group: 0,
      from: 2,
      to: 3,
      term: 9,
      prevLogIndex: 2,
      prevLogTerm: 1,
      entries: [{ index: 3, term: 9, kind: "command", data: bytes("x") }],
      leaderCommit: 99,
    } as const;
    cluster.at(3).step({
      messages: [
        forged,
        { ...forged, leaderCommit: -1 },
        { ...forged, entries: [{ ...forged.entries[0], index: 7 }] },
      ],
    });
    cluster.at(3).sync();
    expect(cluster.at(3).core.status().commitIndex).toBe(3);
    expect(cluster.at(3).trace.filter(({ type }) => type === "drop")).toHaveLength(2);
  });
});

describe("reads", () => {
  it("confirms a read index through a quorum, on the leader and on a follower (thesis §6.4)", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.run(1, { reads: [read(7), read(8)] });
    cluster.run(2, { reads: [read(9)] });
    expect(cluster.at(1).reads).toEqual([
      { id: 7, index: 2, rejection: null },
      { id: 8, index: 2, rejection: null },
    ]);
    expect(cluster.at(2).reads).toEqual([{ id: 9, index: 2, rejection: null }]);
  });

  it("serves no reads on a leader that does not know it was deposed", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(1);
    cluster.tick(12);
    cluster.elect(2);
    cluster.run(2, { proposals: [bytes("newer")] });
    cluster.run(1, { reads: [read(1)] });
    expect(cluster.at(1).reads.filter(({ index }) => index !== null)).toEqual([]);
    cluster.heal();
    cluster.tick(15);
    expect(cluster.at(1).reads.every(({ index }) => index === null)).toBe(true);
  });

  it("rejects reads immediately when no leader is known", () => {
    const cluster = new TestCluster(3);
    cluster.run(2, { reads: [read(1)] });
    expect(cluster.at(2).reads).toEqual([{ id: 1, index: null, rejection: "noLeader" }]);
  });

  it("waits for the leader to commit an entry of its term before reading", () => {
    const cluster = new TestCluster(3);
    cluster.filter = (message) => message.type !== "AppendEntriesResponse";
    cluster.elect(1);
    cluster.run(1, { reads: [read(5)] });
    expect(cluster.at(1).reads).toEqual([]);
    cluster.heal();
    cluster.tick(2);
    expect(cluster.at(1).reads).toEqual([{ id: 5, index: 1, rejection: null }]);
  });
});
