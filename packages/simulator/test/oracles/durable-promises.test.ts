import { createSimulation } from "@octopii/testing";
import { openWalrus, prepareWalrus } from "@octopii/walrus";
import { describe, expect, it } from "vitest";
import { logDirectory } from "../../src/cluster/simulated-member.js";
import { RaftOracle } from "../../src/index.js";
import { holdsRecord } from "../../src/run/stored-logs.js";
import { configurationOf, entry, Group } from "./group.js";

/** A group of three whose disks hold what they are told to hold: nothing, at first, of whoever is in `late`. */
function groupWith(late: Set<number>): { group: Group; asked: string[] } {
  const asked: string[] = [];
  const oracle = new RaftOracle(configurationOf([1, 2, 3]), {
    holds: (id, bytes) => {
      asked.push(Buffer.from(bytes).toString("hex"));
      return !late.has(id);
    },
  });
  return { group: new Group([1, 2, 3], [1, 2, 3], oracle), asked };
}

describe("durable before promised", () => {
  it("holds where a quorum of disks has what was counted", () => {
    const { group, asked } = groupWith(new Set([3]));
    group.run(2);
    // A hard state: version, term 1, vote for 1. An entry: version, command, term 1, data.
    expect(asked).toContain("0101000000000000000100000000000000");
    expect(asked).toContain(`010001${"00".repeat(7)}${Buffer.from("e2").toString("hex")}`);
  });

  it("is broken by votes that are counted before they are written, the candidate's own among them", () => {
    for (const late of [[1], [2]]) {
      const { group } = groupWith(new Set([...late, 3]));
      expect(() => group.elect(1, 1, [2])).toThrow(
        /durable before promised: node 1 leads term 1 by votes/,
      );
    }
  });

  it("takes no disk for a vote whose node has given none", () => {
    expect(() => groupWith(new Set([2])).group.elect(1, 1, [2])).toThrow(/durable before promised/);
  });

  it("is broken by entries that are counted before they are written", () => {
    const late = new Set<number>();
    const { group } = groupWith(late);
    group.elect(1, 1, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 1, "a"), entry(2, 1, "b"));
    late.add(2).add(3);
    expect(() => group.commit(1, 2)).toThrow(/durable before promised: node 1 committed entry 2/);
  });

  it("takes no earlier command for a later one that is the same", async () => {
    await prepareWalrus();
    const world = createSimulation({ seed: 1 });
    const { fileSystem, scheduler, random, disk } = world.process("n1");
    const wal = await world.runUntilSettled(
      openWalrus({ directory: logDirectory }, { fileSystem, scheduler, random }),
    );
    const same = Buffer.from("the same");
    await world.runUntilSettled(
      wal.appendBatch([{ topic: "t", append: Array.from({ length: 300 }, () => same) }]),
    );
    for (let index = 1; index <= 301; index++)
      expect(holdsRecord(disk, same, index)).toBe(index <= 300);

    const oracle = new RaftOracle(configurationOf([1, 2, 3]), {
      holds: (_id, _bytes, index) => index !== 2,
    });
    const group = new Group([1, 2, 3], [1, 2, 3], oracle);
    group.elect(1, 1, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 1, "a"), entry(2, 1, "a"));
    expect(() => group.commit(1, 2)).toThrow(/durable before promised/);
  });

  it("asks no old vote of those who have moved on, and no entry of those who have a snapshot instead", () => {
    const { group } = groupWith(new Set([3]));
    group.wake(2, { currentTerm: 5, votedFor: 0, commitIndex: 0 });
    group.stand(1, 6);
    group.vote(3, 7, 3);
    group.vote(2, 6, 1);
    group.tell(1, { type: "role", role: "leader", term: 6, leaderId: 1 });
    expect(group.oracle.latestTermLedBy(1)).toBe(6);
  });
});

describe("a promise that no quorum needs", () => {
  const envelope = { group: 0, from: 3, to: 1, term: 1 };
  const vote = { ...envelope, type: "RequestVoteResponse", granted: true } as const;

  it("must not be a vote that is not on the disk", () => {
    const { oracle } = groupWith(new Set([3])).group;
    oracle.sent({ ...vote, granted: false });
    expect(() => oracle.sent(vote)).toThrow(/node 3 sent its vote in term 1/);
  });

  it("must not be of an entry that is not on the disk", () => {
    const { group } = groupWith(new Set([3]));
    group.append(3, ...group.run(2));
    const answer = {
      ...envelope,
      type: "AppendEntriesResponse",
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    } as const;
    group.oracle.sent({ ...answer, rejected: true });
    expect(() => group.oracle.sent({ ...answer, rejected: false })).toThrow(
      /node 3 acknowledged entry 2/,
    );
  });

  it("may be of an entry that its own snapshot holds by now (leaders, seed 52482)", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(2);
    group.append(3, ...entries);
    group.commit(3, 2);
    group.apply(3, ...entries);
    group.snapshot(3, "available", {
      index: 2,
      term: 1,
      configuration: configurationOf([1, 2, 3]),
    });
    const answer = {
      ...envelope,
      type: "AppendEntriesResponse",
      rejected: false,
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    } as const;
    expect(() => group.oracle.sent(answer)).not.toThrow();
  });

  it("must outlive a restart", () => {
    const { group } = groupWith(new Set());
    group.oracle.sent(vote);
    group.wake(3, { currentTerm: 1, votedFor: 1, commitIndex: 0 });
    expect(() => group.wake(3, { currentTerm: 1, votedFor: 0, commitIndex: 0 })).toThrow(
      /without the vote that it sent/,
    );
    expect(() => group.wake(3, { currentTerm: 0, votedFor: 0, commitIndex: 0 })).toThrow(
      /told of term 1 and woke up in term 0/,
    );
  });
});

describe("durable before applied", () => {
  it("is broken by who applies what only the disks of others hold", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(8);
    group.append(3, ...entries);
    group.commit(3, 8);
    expect(() => group.apply(3, ...entries)).toThrow(
      /durable before applied: node 3 applied entry 8/,
    );
  });

  it("asks no entry of a log that a snapshot has replaced meanwhile", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(9).slice(0, 8);
    group.append(3, ...entries);
    group.commit(3, 8);
    group.snapshot(3, "restoring", {
      index: 9,
      term: 1,
      configuration: configurationOf([1, 2, 3]),
    });
    expect(() => group.apply(3, ...entries)).not.toThrow();
  });
});
