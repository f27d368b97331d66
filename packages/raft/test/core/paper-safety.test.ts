import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import type { Entry, Message } from "../../src/index.ts";
import { bytes, group, TestCluster, TestReplica, texts } from "./cluster.ts";
import { createLeader, paperOptions } from "./leader.ts";
import { accepted, append, only, requestVote } from "./messages.ts";

const options = paperOptions;

describe("Raft §5.4.1, election restriction", () => {
  it.each<[ours: number[], theirs: [number, number], granted: boolean]>([
    [[1], [1, 1], true],
    [[1], [2, 1], true],
    [[1, 1], [1, 1], false],
    [[1], [1, 2], true],
    [[1, 1, 1], [1, 2], true],
    [[2], [1, 1], false],
    [[2], [9, 1], false],
    [[], [0, 0], true],
  ])(
    "§5.4.1: with log %j and a candidate's log ending at %j, grants the vote: %s",
    (log, [lastIndex, lastTerm], granted) => {
      const voter = new TestReplica(1, { options, log, hardState: { currentTerm: 3 } });
      expect(
        voter.receiveAndSync(requestVote({ from: 2, to: 1, term: 4 }, lastIndex, lastTerm)),
      ).toMatchObject([{ granted }]);
      expect(voter.disk.hardState).toMatchObject({ currentTerm: 4, votedFor: granted ? 2 : 0 });
    },
  );

  it("§5.4.1: includes the last log index and term in vote requests", () => {
    const replica = new TestReplica(1, { options, log: [1, 1, 4] });
    replica.step({ campaign: true });
    expect(only("RequestVote", replica.sync())).toMatchObject([
      { lastLogIndex: 3, lastLogTerm: 4 },
      { lastLogIndex: 3, lastLogTerm: 4 },
    ]);
  });

  it("§5.4.1: never elects a node that lacks a committed entry", () => {
    for (const behind of [1, 2, 3, 4, 5]) {
      const cluster = new TestCluster(5, options);
      cluster.elect(behind === 1 ? 2 : 1);
      const leader = cluster.leader.id;
      const other = [1, 2, 3, 4, 5].filter((id) => id !== leader && id !== behind);
      // The leader and two followers store the entry, which is a minimal majority.
      cluster.filter = ({ from, to }) =>
        [leader, other[0], other[1]].includes(from) && [leader, other[0], other[1]].includes(to);
      cluster.run(leader, { proposals: [bytes("committed")] });
      expect(cluster.at(leader).status.commitIndex).toBe(2);
      cluster.stop(leader);
      cluster.heal();
      for (let attempt = 0; attempt < 5; attempt++) cluster.elect(behind);
      expect(cluster.at(behind).status.role).not.toBe("leader");
      const successor = other[0] ?? 0;
      for (
        let attempt = 0;
        attempt < 8 && cluster.at(successor).status.role !== "leader";
        attempt++
      )
        cluster.elect(successor);
      expect(cluster.at(behind).state).toEqual(["committed"]);
    }
  });
});

describe("Raft §5.4.2, entries of earlier terms", () => {
  it.each([
    [1, 0],
    [2, 0],
    [3, 3],
  ])(
    "§5.4.2: counts replicas only for the current term: a majority at %i commits %i",
    (index, commits) => {
      const leader = createLeader({ options, log: [1, 2] });
      leader.receiveAndSync(
        accepted({ from: 2, to: 1, term: 3 }, index),
        accepted({ from: 3, to: 1, term: 3 }, Math.min(index, 2)),
      );
      expect(leader.status.commitIndex).toBe(commits);
    },
  );

  it("§5.4.2: commits earlier entries through a no-op of the new term", () => {
    const leader = createLeader({ options, log: [1, 2] });
    expect(leader.disk.entries[2]).toMatchObject({ index: 3, term: 3, kind: "noop" });
    leader.receiveAndSync(accepted({ from: 3, to: 1, term: 3 }, 3));
    expect(texts(leader.applied)).toEqual(["1.1", "2.2"]);
  });

  it("§5.4.2, figure 8 (d): overwrites an earlier-term entry that a majority stores", () => {
    // S1 and S2 have entry 2.2 and S5 has 3.2. S1 leads term 4 and has replicated 2.2 to S3.
    const s1 = createLeader({
      options,
      configuration: group([1, 2, 3, 4, 5]),
      log: [1, 2],
      hardState: { currentTerm: 3 },
    });
    s1.receiveAndSync(
      accepted({ from: 2, to: 1, term: 4 }, 2),
      accepted({ from: 3, to: 1, term: 4 }, 2),
    );
    expect(s1.status.commitIndex).toBeLessThan(2);
    const s3 = new TestReplica(3, { options, log: [1, 2], hardState: { currentTerm: 4 } });
    s3.receiveAndSync(append({ from: 5, to: 3, term: 5 }, [1, 1], [3]));
    expect(s3.disk.entries.map(({ term }) => term)).toEqual([1, 3]);
  });
});

describe("Raft §5.4.3, safety", () => {
  /** Runs a cluster with 20% message loss and random restarts. */
  function runWithFaults(seed: number): TestCluster {
    const random = createRandom(seed);
    const chance = (share: number): boolean => random.uint32() / 2 ** 32 < share;
    const cluster = new TestCluster(5, seed % 2 === 0 ? options : {});
    cluster.filter = () => chance(0.8);
    for (let turn = 0; turn < 150; turn++) {
      const id = 1 + (random.uint32() % 5);
      cluster.tick(1);
      cluster.run(id, { proposals: [bytes(`${turn}`)] });
      if (chance(0.05)) cluster.restart(id);
    }
    return cluster;
  }

  const seeds = [1, 2, 3, 4, 5, 6, 7, 8];

  it.each(seeds)(
    "§5.4.3, state machine safety: applies the same entries on all nodes (seed %i)",
    (seed) => {
      const cluster = runWithFaults(seed);
      const states = [...cluster.replicas.values()].map(({ state }) => state);
      const longest = states.reduce((best, state) => (state.length > best.length ? state : best));
      expect(longest.length).toBeGreaterThan(5);
      for (const state of states) expect(state).toEqual(longest.slice(0, state.length));
    },
  );

  it.each(seeds)(
    "§5.3, log matching: keeps logs identical up to a shared entry (seed %i)",
    (seed) => {
      const cluster = runWithFaults(seed);
      const logs = [...cluster.replicas.values()].map(({ disk }) => disk.entries);
      for (const log of logs) for (const other of logs) expect(logsMatch(log, other)).toBe(true);
    },
  );

  it.each(seeds)("§5.2, election safety: elects at most one leader per term (seed %i)", (seed) => {
    const cluster = runWithFaults(seed);
    const leaders = new Map<number, number>();
    for (const { id, trace } of cluster.replicas.values()) {
      for (const event of trace) {
        if (event.type !== "role" || event.role !== "leader") continue;
        expect(leaders.get(event.term) ?? id).toBe(id);
        leaders.set(event.term, id);
      }
    }
    expect(leaders.size).toBeGreaterThan(0);
  });

  it("§5.4.3, leader completeness: keeps committed entries in every later leader", () => {
    const cluster = new TestCluster(5, options);
    const random = createRandom(11);
    const committed: string[] = [];
    for (let round = 0; round < 40; round++) {
      const leads = ({ status }: TestReplica): boolean => status.role === "leader";
      do cluster.elect(1 + (random.uint32() % 5));
      while (![...cluster.replicas.values()].some(leads));
      const { id, disk } = cluster.leader;
      expect(texts(disk.entries).slice(0, committed.length)).toEqual(committed);
      cluster.partition(id, 1 + (random.uint32() % 5), 1 + (random.uint32() % 5));
      const { commitIndex } = cluster.at(id).status;
      cluster.run(id, { proposals: [bytes(`${round}`)] });
      if (cluster.at(id).status.commitIndex > commitIndex)
        committed.splice(0, committed.length, ...cluster.at(id).state);
      cluster.heal();
    }
    expect(committed.length).toBeGreaterThan(10);
    expect(cluster.leader.status.currentTerm).toBeGreaterThan(10);
  });

  function logsMatch(log: readonly Entry[], other: readonly Entry[]): boolean {
    let last = Math.min(log.length, other.length) - 1;
    while (last >= 0 && log[last]?.term !== other[last]?.term) last--;
    return log
      .slice(0, last + 1)
      .every(
        (entry, i) => entry.term === other[i]?.term && entry.data.join() === other[i]?.data.join(),
      );
  }
});

describe("Raft §5.5, crashes of followers and candidates", () => {
  it("§5.5: handles repeated requests idempotently", () => {
    const follower = new TestReplica(1, { options });
    const messages: Message[] = [
      append({ from: 2, to: 1, term: 1 }, [0, 0], [1, 1], 1),
      append({ from: 2, to: 1, term: 1 }, [2, 1], [1]),
      requestVote({ from: 3, to: 1, term: 2 }, 3, 1),
    ];
    for (const message of messages) {
      const [first] = follower.receiveAndSync(message);
      const before = [follower.status, [...follower.disk.entries], follower.disk.hardState];
      const [second] = follower.receiveAndSync(message);
      expect([follower.status, follower.disk.entries, follower.disk.hardState]).toEqual(before);
      // The response may differ, because an append before the commit index is acknowledged at the
      // commit index.
      if (first?.type === "AppendEntriesResponse")
        expect(second).toMatchObject({ rejected: false });
      else expect(second).toEqual(first);
    }
  });

  it("§5.5: does not truncate on a delayed append", () => {
    const follower = new TestReplica(1, { options });
    const [first, second] = [
      append({ from: 2, to: 1, term: 1 }, [0, 0], [1]),
      append({ from: 2, to: 1, term: 1 }, [0, 0], [1, 1, 1], 2),
    ];
    follower.receiveAndSync(second);
    follower.receiveAndSync(first);
    expect(follower.status).toMatchObject({ lastIndex: 3, commitIndex: 2 });
  });

  it("§5.5: resends an append to a follower that crashed before responding", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    const [sent] = only("AppendEntries", cluster.at(1).step({ proposals: [bytes("a")] })).filter(
      ({ to }) => to === 3,
    );
    // The entry is only in memory when the follower crashes.
    if (sent !== undefined) cluster.at(3).receive(sent);
    cluster.restart(3);
    expect(cluster.at(3).status.lastIndex).toBe(1);
    cluster.tick(3);
    expect(cluster.at(3).state).toEqual(["a"]);
  });

  it("§5.5: keeps a candidate's own vote across a crash", () => {
    const replica = new TestReplica(1, { options });
    replica.step({ campaign: true });
    replica.sync();
    replica.restart();
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 1, votedFor: 1 });
    expect(replica.receiveAndSync(requestVote({ from: 2, to: 1, term: 1 }))).toMatchObject([
      { granted: false },
    ]);
  });
});
