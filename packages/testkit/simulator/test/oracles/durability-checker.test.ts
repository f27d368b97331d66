import { createSimulation } from "@octopii/testing";
import { openWalrus, prepareWalrus } from "@octopii/walrus";
import { describe, expect, it } from "vitest";
import { logDirectory } from "../../src/cluster/simulated-member.ts";
import { RaftOracle } from "../../src/oracles/raft-oracle.ts";
import { holdsRecord } from "../../src/run/stored-logs.ts";
import { createConfiguration, entry, Group } from "./group.ts";

/**
 * Creates a group of three. The disks of the nodes in `late` hold nothing, the others everything.
 */
function groupWith(late: Set<number>): { group: Group; lookups: string[] } {
  const lookups: string[] = [];
  const oracle = new RaftOracle(createConfiguration([1, 2, 3]), {
    holds: (id, bytes) => {
      lookups.push(Buffer.from(bytes).toString("hex"));
      return !late.has(id);
    },
  });
  return { group: new Group([1, 2, 3], [1, 2, 3], oracle), lookups };
}

describe("persist before acknowledging", () => {
  it("passes when a quorum of disks has the counted records", () => {
    const { group, lookups } = groupWith(new Set([3]));
    group.run(2);
    // A hard state: version, term 1, vote for 1. An entry: version, command, term 1, data.
    expect(lookups).toContain("0101000000000000000100000000000000");
    expect(lookups).toContain(`010001${"00".repeat(7)}${Buffer.from("e2").toString("hex")}`);
  });

  it("detects votes counted before they are durable, including the candidate's own", () => {
    for (const late of [[1], [2]]) {
      const { group } = groupWith(new Set([...late, 3]));
      expect(() => group.elect(1, 1, [2])).toThrow(
        /persist before acknowledging: node 1 won term 1 before the votes/,
      );
    }
  });

  it("does not count the disk of a node that did not vote", () => {
    expect(() => groupWith(new Set([2])).group.elect(1, 1, [2])).toThrow(
      /persist before acknowledging/,
    );
  });

  it("detects entries committed before they are durable", () => {
    const late = new Set<number>();
    const { group } = groupWith(late);
    group.elect(1, 1, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 1, "a"), entry(2, 1, "b"));
    late.add(2).add(3);
    expect(() => group.commit(1, 2)).toThrow(
      /persist before acknowledging: node 1 committed entry 2/,
    );
  });

  it("does not mistake an earlier identical command for a later one", async () => {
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

    const oracle = new RaftOracle(createConfiguration([1, 2, 3]), {
      holds: (_id, _bytes, index) => index !== 2,
    });
    const group = new Group([1, 2, 3], [1, 2, 3], oracle);
    group.elect(1, 1, [2]);
    for (const id of [1, 2]) group.append(id, entry(1, 1, "a"), entry(2, 1, "a"));
    expect(() => group.commit(1, 2)).toThrow(/persist before acknowledging/);
  });

  it("does not require an old vote from a node in a later term", () => {
    const { group } = groupWith(new Set([3]));
    group.restart(2, { currentTerm: 5, votedFor: 0, commitIndex: 0 });
    group.campaign(1, 6);
    group.vote(3, 7, 3);
    group.vote(2, 6, 1);
    group.emit(1, { type: "role", role: "leader", term: 6, leaderId: 1 });
    expect(group.oracle.latestTermLedBy(1)).toBe(6);
  });
});

describe("acknowledgements that no quorum needs", () => {
  const envelope = { group: 0, from: 3, to: 1, term: 1 };
  const vote = { ...envelope, type: "RequestVoteResponse", granted: true } as const;

  it("detects a vote sent before it is durable", () => {
    const { oracle } = groupWith(new Set([3])).group;
    oracle.sent({ ...vote, granted: false });
    expect(() => oracle.sent(vote)).toThrow(/node 3 sent its vote in term 1/);
  });

  it("detects an entry acknowledged before it is durable", () => {
    const { group } = groupWith(new Set([3]));
    group.append(3, ...group.run(2));
    const response = {
      ...envelope,
      type: "AppendEntriesResponse",
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    } as const;
    group.oracle.sent({ ...response, rejected: true });
    expect(() => group.oracle.sent({ ...response, rejected: false })).toThrow(
      /node 3 acknowledged entry 2/,
    );
  });

  it("allows acknowledging an entry covered by a local snapshot", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(2);
    group.append(3, ...entries);
    group.commit(3, 2);
    group.apply(3, ...entries);
    group.snapshot(3, "available", {
      index: 2,
      term: 1,
      configuration: createConfiguration([1, 2, 3]),
    });
    const response = {
      ...envelope,
      type: "AppendEntriesResponse",
      rejected: false,
      index: 2,
      hintIndex: 0,
      hintTerm: 0,
    } as const;
    expect(() => group.oracle.sent(response)).not.toThrow();
  });

  it("detects a sent term or vote that is lost in a restart", () => {
    const { group } = groupWith(new Set());
    group.oracle.sent(vote);
    group.restart(3, { currentTerm: 1, votedFor: 1, commitIndex: 0 });
    expect(() => group.restart(3, { currentTerm: 1, votedFor: 0, commitIndex: 0 })).toThrow(
      /without the vote that it sent/,
    );
    expect(() => group.restart(3, { currentTerm: 0, votedFor: 0, commitIndex: 0 })).toThrow(
      /sent term 1 but restarted in term 0/,
    );
  });
});

describe("persist before applying", () => {
  it("detects an applied entry that is durable only on other nodes", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(8);
    group.append(3, ...entries);
    group.commit(3, 8);
    expect(() => group.apply(3, ...entries)).toThrow(
      /persist before applying: node 3 applied entry 8/,
    );
  });

  it("ignores entries that a snapshot has replaced", () => {
    const { group } = groupWith(new Set([3]));
    const entries = group.run(9).slice(0, 8);
    group.append(3, ...entries);
    group.commit(3, 8);
    group.snapshot(3, "restoring", {
      index: 9,
      term: 1,
      configuration: createConfiguration([1, 2, 3]),
    });
    expect(() => group.apply(3, ...entries)).not.toThrow();
  });
});
