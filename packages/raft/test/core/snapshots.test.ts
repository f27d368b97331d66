import { describe, expect, it } from "vitest";
import type { SnapshotMetadata } from "../../src/index.ts";
import { group, TestReplica } from "./cluster.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  install,
  preVote,
  requestVote,
} from "./messages.ts";

const route = { from: 2, to: 1, term: 4 };

/**
 * Creates a follower whose log has the given terms and whose disk has the data of the snapshots
 * `sent`.
 */
function follower(log: number[], commitIndex: number, ...sent: SnapshotMetadata[]): TestReplica {
  const replica = new TestReplica(1, { log, hardState: { currentTerm: 4, commitIndex } });
  for (const metadata of sent)
    replica.disk.snapshots.push({ metadata, state: [`snapshot ${metadata.index}`] });
  return replica;
}

const phases = (replica: TestReplica): string[] =>
  replica.traced("snapshot").map(({ phase, snapshot }) => `${phase} ${snapshot.index}`);

describe("receiving snapshots", () => {
  it("ignores a stale snapshot and responds with its commit index", () => {
    const replica = follower([1, 1, 1, 1], 3);
    for (const index of [2, 3]) {
      expect(replica.receiveAndSync(install(route, createSnapshot(index, 1)))).toEqual([
        accepted({ from: 1, to: 2, term: 4 }, 3),
      ]);
    }
    expect(replica.status).toMatchObject({ lastIndex: 4, commitIndex: 3, compactedIndex: 0 });
    expect(phases(replica)).toEqual(["ignored 2", "ignored 3"]);
  });

  it("ignores a duplicate during and after the restore", () => {
    const replica = follower([], 0, createSnapshot(5, 3));
    replica.holdRestore = true;
    replica.receiveAndSync(install(route, createSnapshot(5, 3)));
    expect(replica.receiveAndSync(install(route, createSnapshot(5, 3)))).toEqual([
      accepted({ from: 1, to: 2, term: 4 }, 5),
    ]);
    replica.finishRestore();
    expect(replica.receiveAndSync(install(route, createSnapshot(5, 3)))).toEqual([
      accepted({ from: 1, to: 2, term: 4 }, 5),
    ]);
    expect(replica.restoring).toEqual([]);
    expect(phases(replica)).toEqual(["restoring 5", "restored 5", "ignored 5", "ignored 5"]);
  });

  it("writes once and responds twice to a duplicate within one step", () => {
    const replica = follower([], 0, createSnapshot(5, 3));
    replica.receive(install(route, createSnapshot(5, 3)), install(route, createSnapshot(5, 3)));
    expect(replica.writes).toHaveLength(1);
    expect(replica.sync()).toHaveLength(2);
    expect(replica.state).toEqual(["snapshot 5"]);
  });

  it("fast-forwards the commit index and keeps the log if it has the last entry", () => {
    const replica = follower([1, 1, 3], 1);
    replica.receiveAndSync(append(route, [3, 3], [4]));
    expect(replica.receiveAndSync(install(route, createSnapshot(3, 3)))).toEqual([
      accepted({ from: 1, to: 2, term: 4 }, 3),
    ]);
    expect(replica.status).toMatchObject({ lastIndex: 4, commitIndex: 3, appliedIndex: 3 });
    expect(replica.writes).toEqual([]);
  });

  it("acknowledges a fast-forward only after the entries are durable", () => {
    const replica = follower([], 0);
    replica.receive(append(route, [0, 0], [4, 4]));
    expect(replica.receive(install(route, createSnapshot(2, 4)))).toEqual([]);
    expect(replica.status).toMatchObject({ commitIndex: 2, appliedIndex: 0 });
    const [, second] = [replica.sync(1), replica.sync()];
    expect(second).toEqual([accepted({ from: 1, to: 2, term: 4 }, 2)]);
  });

  it("drops misaddressed and malformed snapshots", () => {
    const replica = follower([], 0);
    replica.receiveAndSync({ ...install(route, createSnapshot(5, 3)), to: 3 });
    replica.receiveAndSync({ ...install(route, createSnapshot(5, 3)), group: 7 });
    for (const broken of [
      createSnapshot(0, 3),
      createSnapshot(5, 0),
      createSnapshot(5, 5),
      createSnapshot(5, 3, group([3, 2])),
      createSnapshot(-1, 3),
      createSnapshot(2 ** 53, 3),
    ]) {
      replica.receiveAndSync(install(route, broken));
    }
    expect(replica.status).toMatchObject({ lastIndex: 0, configuration: group([1, 2, 3]) });
    const reasons = replica.traced("drop").map(({ reason }) => reason);
    expect(reasons).toEqual([
      "wrongRecipient",
      "wrongRecipient",
      "malformed",
      "malformed",
      "malformed",
      "malformed",
      "malformed",
      "malformed",
    ]);
  });

  it("ignores a snapshot from a second leader of the same term", () => {
    const replica = follower([], 0, createSnapshot(5, 3));
    replica.receiveAndSync(heartbeat({ ...route, from: 3 }));
    replica.receiveAndSync(install(route, createSnapshot(5, 3)));
    expect(replica.status).toMatchObject({ lastIndex: 0, leaderId: 3 });
  });

  it("follows the sender of a snapshot from a higher term", () => {
    const replica = follower([], 0, createSnapshot(5, 3));
    replica.receiveAndSync(install({ ...route, term: 6 }, createSnapshot(5, 3)));
    expect(replica.status).toMatchObject({ currentTerm: 6, leaderId: 2, lastIndex: 5 });
  });

  it("stops campaigning on a snapshot from the same term", () => {
    const replica = follower([], 0, createSnapshot(5, 3));
    replica.step({ campaign: true });
    replica.receiveAndSync(install(route, createSnapshot(5, 3)));
    expect(replica.status).toMatchObject({ role: "follower", leaderId: 2, lastIndex: 5 });
  });
});

describe("while a snapshot is being restored", () => {
  const restoring = (): TestReplica => {
    const replica = follower([1, 1, 1], 1, createSnapshot(5, 3));
    replica.holdRestore = true;
    replica.holdApply = true;
    replica.receiveAndSync(install(route, createSnapshot(5, 3)));
    return replica;
  };

  it("applies new entries only after the restore", () => {
    const replica = restoring();
    expect(replica.receiveAndSync(append(route, [5, 3], [4, 4], 7))).toMatchObject([
      { rejected: false, index: 7 },
    ]);
    expect(replica.status).toMatchObject({ commitIndex: 7, appliedIndex: 1 });
    expect(replica.applying).toBeNull();
    replica.holdApply = false;
    replica.finishRestore();
    expect(replica.state).toEqual(["snapshot 5", "4.6", "4.7"]);
  });

  it("takes no snapshot", () => {
    expect(restoring().core.describeSnapshot()).toBeNull();
  });

  it("ignores a compaction request that predates the snapshot", () => {
    const replica = restoring();
    replica.step({ compactTo: 3 });
    expect(replica.status.compactedIndex).toBe(5);
  });

  it("does not campaign, and votes by the snapshot's index and term", () => {
    const replica = restoring();
    replica.step({ ticks: 60 });
    expect(replica.status.role).toBe("follower");
    expect(replica.receiveAndSync(preVote({ ...route, term: 5 }, 9, 2))).toMatchObject([
      { granted: false },
    ]);
    expect(replica.receiveAndSync(requestVote({ ...route, term: 5 }, 5, 3))).toMatchObject([
      { granted: true },
    ]);
  });

  it("switches to a newer snapshot that arrives in the same step", () => {
    const replica = follower([1], 1, createSnapshot(5, 3), createSnapshot(9, 4));
    replica.holdRestore = true;
    replica.receiveAndSync(
      install(route, createSnapshot(5, 3)),
      install(route, createSnapshot(9, 4)),
    );
    expect(replica.status).toMatchObject({ compactedIndex: 9, commitIndex: 9, appliedIndex: 1 });
    replica.receiveAndSync(append(route, [9, 4], [4], 10));
    if (replica.restoring.length > 1) replica.finishRestore();
    expect(replica.status.appliedIndex).toBe(1);
    replica.finishRestore();
    expect(replica.state).toEqual(["snapshot 9", "4.10"]);
    expect(replica.status.appliedIndex).toBe(10);
  });

  it("restores two snapshots in order if the first was already written", () => {
    const replica = follower([1], 1, createSnapshot(5, 3), createSnapshot(9, 4));
    replica.holdRestore = true;
    replica.receiveAndSync(install(route, createSnapshot(5, 3)));
    replica.receiveAndSync(install(route, createSnapshot(9, 4)));
    expect(replica.restoring.map(({ index }) => index)).toEqual([5, 9]);
    replica.finishRestore();
    expect(replica.status.appliedIndex).toBe(1);
    replica.finishRestore();
    expect(replica.status).toMatchObject({ appliedIndex: 9, compactedIndex: 9 });
  });

  it("ignores the result and changes of an apply that predates the snapshot", () => {
    for (const together of [false, true]) {
      const replica = follower([1, 1], 0, createSnapshot(5, 3));
      replica.holdApply = true;
      replica.holdRestore = true;
      replica.receiveAndSync(heartbeat(route, 2));
      replica.receiveAndSync(install(route, createSnapshot(5, 3)));
      const applied = {
        ...replica.applyNow(),
        configurations: [{ index: 2, term: 1, kind: "bootstrap" as const, data: new Uint8Array() }],
      };
      const restoredIndex = replica.restoreNow();
      // Both may complete in the same step.
      if (together) replica.step({ applied, restoredIndex });
      else for (const input of [{ applied }, { restoredIndex }]) replica.step(input);
      expect(replica.status.appliedIndex).toBe(5);
      expect(replica.traced("changeIgnored")).toEqual([]);
    }
  });

  it("does not report a stalled state machine after a long restore", () => {
    const replica = follower([1, 1], 0, createSnapshot(5, 3));
    replica.holdApply = true;
    replica.holdRestore = true;
    replica.receiveAndSync(heartbeat(route, 2));
    replica.receiveAndSync(install(route, createSnapshot(5, 3)), append(route, [5, 3], [4], 6));
    replica.step({ ticks: 500 });
    replica.finishRestore();
    expect(replica.applying).toMatchObject({ from: 6 });
    replica.step({ ticks: 1 });
    expect(replica.traced("campaignSkipped")).toEqual([]);
    expect(replica.status.role).toBe("preCandidate");
  });

  it("campaigns although the snapshot discarded an unapplied change", () => {
    const lost = { index: 3, term: 1, kind: "configuration", data: new Uint8Array() } as const;
    const replica = follower([1, 1], 0, createSnapshot(2, 3));
    replica.receiveAndSync({ ...append(route, [2, 1], []), entries: [lost] });
    replica.receiveAndSync(install(route, createSnapshot(2, 3)));
    replica.holdApply = true;
    replica.receiveAndSync(append(route, [2, 3], [4], 3));
    replica.step({ ticks: 11 });
    expect(replica.status).toMatchObject({ role: "preCandidate", commitIndex: 3, appliedIndex: 2 });
  });

  it("recovers the old log or the snapshot after a crash, depending on the write", () => {
    const replica = follower([1, 1, 1], 1, createSnapshot(5, 3));
    replica.receive(install(route, createSnapshot(5, 3)));
    replica.restart();
    expect(replica.status).toMatchObject({ lastIndex: 3, appliedIndex: 1 });
    replica.receive(install(route, createSnapshot(5, 3)));
    replica.holdRestore = true;
    replica.sync();
    replica.restart();
    expect(replica.status).toMatchObject({ lastIndex: 5, appliedIndex: 5, compactedIndex: 5 });
    expect(replica.state).toEqual(["snapshot 5"]);
  });
});
