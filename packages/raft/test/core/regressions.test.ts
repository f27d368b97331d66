import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { RaftCore } from "../../src/core/index.ts";
import type { Message } from "../../src/index.ts";
import { bytes, change, group, TestCluster, TestReplica, texts } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  heartbeatResponse,
  install,
  only,
  preVote,
  preVoteResponse,
  requestVote,
  vote,
} from "./messages.ts";

/**
 * Bugs reported in other Raft implementations. Driver bugs (a hung peer, a snapshot held in memory,
 * a failed fsync) are covered by the driver's tests.
 */
describe("bugs in other implementations", () => {
  it("hashicorp/raft#695: appends no entries after a heartbeat raises the term", () => {
    // hashicorp/raft handled heartbeats on a separate thread, so logs diverged. Here steps are
    // sequential and handle messages before proposals.
    const replica = createLeader();
    replica.step({ messages: [heartbeat({ from: 2, to: 1, term: 7 })], proposals: [bytes("a")] });
    expect(replica.proposed).toEqual({ count: 0, firstIndex: 2, term: 7, rejection: "notLeader" });
    replica.sync();
    expect(replica.disk).toMatchObject({
      hardState: { currentTerm: 7 },
      entries: [{ term: 1, index: 1 }],
    });
  });

  it("databendlabs/openraft#1808: discards an uncommitted change on a snapshot", () => {
    // In openraft a change took effect when appended and survived the snapshot that removed its
    // entry, which allowed disjoint quorums. Here it takes effect when applied.
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.partition(1);
    cluster.run(1, { change: { change: change("v4 v5 r2 r3"), mustKeepQuorum: false } });
    cluster.tick(30);
    for (let i = 0; i < 5; i++) cluster.run(cluster.leader.id, { proposals: [bytes(`${i}`)] });
    cluster.drain(cluster.leader.takeSnapshot(6));
    cluster.heal();
    cluster.tick(5);
    expect(
      cluster
        .at(1)
        .traced("append")
        .flatMap(({ entries }) => entries),
    ).toContainEqual(expect.objectContaining({ kind: "configuration" }));
    expect(cluster.at(1).status).toMatchObject({
      role: "follower",
      configuration: group([1, 2, 3]),
      compactedIndex: 7,
    });
    cluster.restart(1);
    expect(cluster.at(1).status.configuration).toEqual(group([1, 2, 3]));
  });

  it("hashicorp/raft#697: replaces a log that conflicts with a snapshot (livelock)", () => {
    const replica = new TestReplica(1, {
      log: [1, 2, 2, 2, 2, 2, 2, 2],
      hardState: { currentTerm: 4, commitIndex: 1 },
    });
    replica.disk.snapshots.push({ metadata: createSnapshot(5, 3), state: [] });
    replica.receiveAndSync(install({ from: 2, to: 1, term: 4 }, createSnapshot(5, 3)));
    expect(replica.status).toMatchObject({ lastIndex: 5, compactedIndex: 5 });
    // Neither the next append nor a restart sees any of the old log.
    expect(replica.receiveAndSync(append({ from: 2, to: 1, term: 4 }, [5, 3], [4]))).toMatchObject([
      { rejected: false, index: 6 },
    ]);
    replica.restart();
    expect(replica.status).toMatchObject({ lastIndex: 6, compactedIndex: 5 });
  });

  it("hashicorp/raft#696: clears a pending transfer when the leader is deposed", () => {
    const replica = createLeader();
    replica.step({ transferTo: 2 });
    replica.receiveAndSync(heartbeatResponse({ from: 2, to: 1, term: 2 }));
    replica.step({ ticks: 11 });
    replica.sync();
    replica.receiveAndSync(vote({ from: 3, to: 1, term: 3 }));
    replica.step({ proposals: [bytes("a")] });
    expect(replica.status).toMatchObject({ role: "leader", transferTarget: 0 });
    expect(replica.proposed?.count).toBe(1);
  });

  it("databendlabs/openraft#1810: commits despite an unresponsive follower", () => {
    // openraft awaited the follower's RPC. Here the leader sends a bounded number of appends and
    // never waits.
    const replica = createLeader({ options: { maxInflightMessages: 4 } });
    for (const from of [2, 3]) replica.receive(accepted({ from, to: 1, term: 1 }, 1));
    let sent = 0;
    for (let index = 2; index <= 100; index++) {
      sent += only("AppendEntries", replica.step({ proposals: [bytes("a")] })).filter(
        ({ to }) => to === 3,
      ).length;
      replica.sync();
      replica.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, index));
    }
    expect(replica.status.commitIndex).toBe(100);
    expect(sent).toBeLessThanOrEqual(4);
  });

  it("databendlabs/databend#20127: ignores acknowledgements from earlier terms", () => {
    const replica = createLeader();
    replica.step({ proposals: [bytes("a"), bytes("b")] });
    replica.receiveAndSync(heartbeatResponse({ from: 3, to: 1, term: 4 }));
    replica.step({ ticks: 11 });
    replica.sync();
    replica.receiveAndSync(vote({ from: 2, to: 1, term: 5 }));
    expect(replica.status).toMatchObject({ role: "leader", currentTerm: 5, lastIndex: 4 });
    // Another leader may have replaced these entries since they were acknowledged.
    replica.receiveAndSync(
      accepted({ from: 2, to: 1, term: 1 }, 3),
      accepted({ from: 3, to: 1, term: 4 }, 4),
    );
    expect(replica.status.commitIndex).toBe(0);
    expect(replica.progress(2).matchIndex).toBe(0);
  });

  it("databendlabs/databend#16175: does not count a higher term as a vote", () => {
    const replica = new TestReplica(1, { options: { preVote: false } });
    replica.step({ campaign: true });
    replica.sync();
    replica.receiveAndSync(
      heartbeatResponse({ from: 2, to: 1, term: 1 }),
      accepted({ from: 2, to: 1, term: 1 }, 0),
      preVoteResponse({ from: 2, to: 1, term: 2 }),
    );
    expect(replica.status.role).toBe("candidate");
    replica.receiveAndSync(vote({ from: 2, to: 1, term: 2 }));
    // A response from a higher term only updates the term, even if it grants the vote.
    expect(replica.status).toMatchObject({ role: "follower", currentTerm: 2, votedFor: 0 });
  });

  it("etcd-io/raft#18, lni/dragonboat#354: survives a follower with a wiped disk", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    for (let i = 0; i < 5; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    const wiped = new TestReplica(3);
    cluster.replicas.set(3, wiped);
    cluster.tick(30);
    cluster.run(1, { proposals: [bytes("after")] });
    // The follower has recovered. The leader must not retry in a tight loop.
    let appends = 0;
    cluster.filter = ({ type, to }) => {
      if (type === "AppendEntries" && to === 3) appends++;
      return true;
    };
    cluster.tick(30);
    expect(appends).toBeLessThanOrEqual(30);
    expect(cluster.leader.id).toBe(1);
    expect(cluster.at(2).state).toHaveLength(6);
    expect(wiped.status.isRecovering).toBe(false);
    expect(wiped.state).toHaveLength(6);
  });

  it("databendlabs/openraft#1772: does not raise the term for a node that cannot win", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.run(1, { proposals: [bytes("a")] });
    for (let round = 0; round < 10; round++) {
      cluster.partition(3);
      cluster.tick(25);
      cluster.heal();
      cluster.run(3, { campaign: true });
      cluster.tick(2);
    }
    expect(cluster.leader).toMatchObject({ id: 1 });
    expect(cluster.leader.status.currentTerm).toBe(1);
  });

  it("hashicorp/raft#359, rqlite#1922: serves linearizable reads without writes", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    const { lastIndex } = cluster.at(1).status;
    const written = [1, 2, 3].map((id) => cluster.at(id).disk.hardState);
    for (let round = 0; round < 20; round++)
      for (const id of [1, 2, 3])
        cluster.run(id, { reads: [{ id: 10 * round + id, lease: false }] });
    for (const id of [1, 2, 3])
      expect(cluster.at(id).reads.filter(({ index }) => index === lastIndex)).toHaveLength(20);
    expect(cluster.at(1).status.lastIndex).toBe(lastIndex);
    expect([1, 2, 3].map((id) => cluster.at(id).disk.hardState)).toEqual(written);
  });

  it("etcd-io/raft#239: steps down by default when the leader is removed", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.change(1, change("r1"));
    expect(cluster.at(1).status.role).toBe("follower");
  });

  it("etcd-io/etcd#8934: stops committing and steps down when one of two voters fails", () => {
    // There are no witnesses, so two voters cannot commit while one is down.
    const cluster = new TestCluster(2);
    cluster.elect(1);
    cluster.stop(2);
    cluster.run(1, { proposals: [bytes("a")] });
    expect(cluster.at(1).status.commitIndex).toBe(1);
    cluster.tick(20);
    expect(cluster.at(1).status.role).not.toBe("leader");
  });

  it("cockroachdb/cockroach#90314: bounds in-flight appends in bytes", () => {
    const mebibyte = 1024 * 1024;
    const replica = createLeader({
      options: {
        maxInflightMessages: 128,
        maxInflightBytes: 4 * mebibyte,
        maxAppendBytes: mebibyte,
      },
    });
    replica.receive(accepted({ from: 2, to: 1, term: 1 }, 1));
    const data = new Uint8Array(mebibyte - 16);
    let bytesSent = 0;
    for (let i = 0; i < 40; i++) {
      for (const { to, entries } of only("AppendEntries", replica.step({ proposals: [data] })))
        if (to === 2) for (const entry of entries) bytesSent += entry.data.length;
    }
    expect(bytesSent).toBeLessThanOrEqual(4 * mebibyte);
    expect(bytesSent).toBeGreaterThan(3 * mebibyte);
  });

  it("lni/dragonboat#178: rejects a removal that loses the quorum with mustKeepQuorum", () => {
    const cluster = new TestCluster(3);
    cluster.elect(1);
    cluster.tick(10);
    cluster.stop(3);
    cluster.tick(25);
    expect(cluster.change(1, change("r2"), true)).toMatchObject({
      accepted: false,
      rejection: "wouldLoseQuorum",
    });
    expect(cluster.change(1, change("r3"), true)).toMatchObject({ accepted: true });
    expect(cluster.at(2).status.configuration).toEqual(group([1, 2]));
  });

  it("lni/dragonboat#156, #369: applies no entries until the snapshot is restored", () => {
    const replica = new TestReplica(1);
    replica.disk.snapshots.push({ metadata: createSnapshot(5, 1), state: ["snapshot"] });
    replica.holdRestore = true;
    replica.receiveAndSync(
      install({ from: 2, to: 1, term: 1 }, createSnapshot(5, 1)),
      append({ from: 2, to: 1, term: 1 }, [5, 1], [1], 6),
    );
    expect(replica.applying).toBeNull();
    expect(replica.state).toEqual([]);
    // After a restart during the restore, the node starts from the snapshot.
    replica.restart();
    expect(replica.state).toEqual(["snapshot", "1.6"]);
    // The core does not start if the applied index is beyond the log.
    const log = {
      compactedIndex: 0,
      lastIndex: 3,
      terms: [{ firstIndex: 0, term: 0 }],
      commitIndex: 9,
      appliedIndex: 9,
    };
    const start = {
      id: 1,
      group: 0,
      hardState: { currentTerm: 1, votedFor: 0, commitIndex: 9 },
      configuration: group([1]),
      log,
    };
    expect(() => new RaftCore(start, {}, createRandom(1))).toThrow(
      /committed 9 is beyond the last entry 3/,
    );
  });

  it("rostamlabs/rostam#94: acknowledges nothing after an fsync that never completes", () => {
    const replica = new TestReplica(1);
    const sent: Message[] = [
      ...replica.receive(append({ from: 2, to: 1, term: 1 }, [0, 0], [1], 1)),
    ];
    replica.step({ ticks: 9 });
    sent.push(
      ...replica.receive(
        append({ from: 2, to: 1, term: 1 }, [1, 1], [1], 2),
        heartbeat({ from: 2, to: 1, term: 1 }, 2),
      ),
    );
    replica.step({ ticks: 11 });
    sent.push(
      ...replica.receive(
        requestVote({ from: 3, to: 1, term: 2 }, 9, 1),
        preVote({ from: 3, to: 1, term: 3 }, 9, 1),
      ),
    );
    expect(sent).toEqual([heartbeatResponse({ from: 1, to: 2, term: 1 })]);
    expect(texts(replica.applied)).toEqual([]);
  });
});
