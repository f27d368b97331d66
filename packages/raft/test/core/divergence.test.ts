import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { bytes, TestCluster } from "./cluster.ts";

const route = { group: 0, from: 1, to: 3, term: 5 } as const;

/** Node 3 leads term 1, in which entries 2 to 4 are committed. */
function commitEntries(): TestCluster {
  const cluster = new TestCluster(3);
  cluster.elect(3);
  cluster.run(3, { proposals: ["a", "b", "c"].map((text) => bytes(text)) });
  return cluster;
}

/** Nodes 1 and 2 both lose entries 2 to 4, and commit `count` others while node 3 is down. */
function diverge(count: number, size = 1): TestCluster {
  const cluster = commitEntries();
  cluster.stop(3);
  for (const id of [1, 2]) {
    const { disk } = cluster.at(id);
    disk.entries.splice(1);
    disk.hardState = { ...disk.hardState, commitIndex: 1 };
    cluster.restart(id);
  }
  cluster.elect(1);
  for (let left = count; left > 0; left--) cluster.run(1, { proposals: [new Uint8Array(size)] });
  cluster.restart(3);
  cluster.tick(5);
  return cluster;
}

describe("a node whose committed log contradicts the leader's", () => {
  it.each([
    [0, 1],
    [1, 5_000],
    [2, 5_000],
    [6, 1],
    [6, 5_000],
  ])("notices and keeps its log when the leader has %i entries of %i bytes", (count, size) => {
    const cluster = diverge(count, size);
    expect(cluster.at(3).status).toMatchObject({ isDiverged: true, leaderId: 0, commitIndex: 4 });
    expect(cluster.at(3).disk.entries.map(({ term }) => term)).toEqual([1, 1, 1, 1]);
  });

  it("sends no vote, acknowledgement or read request, also after a restart", () => {
    const cluster = diverge(6);
    cluster.restart(3);
    cluster.run(3, { setRecovering: true });
    const sent: Message[] = [];
    cluster.filter = (message) => message.from !== 3 || sent.push(message) > 0;
    cluster.tick(5);
    cluster.run(3, { reads: [{ id: 1, lease: false }], proposals: [bytes("d")], campaign: true });
    cluster.stop(1);
    cluster.tick(100);
    expect(sent).toEqual([]);
    expect(cluster.at(3).status).toMatchObject({ isDiverged: true, lastIndex: 4 });
    expect(cluster.at(2).status.role).not.toBe("leader");
  });

  it("notices a snapshot that contradicts it", () => {
    const node = commitEntries().at(3);
    const snapshot = { index: 3, term: 2, configuration: node.status.configuration };
    node.receive({ ...route, type: "InstallSnapshot", snapshot });
    expect(node.status.isDiverged).toBe(true);
  });

  it("only drops a contradicting message from a non-member", () => {
    const node = commitEntries().at(3);
    const snapshot = { index: 3, term: 2, configuration: node.status.configuration };
    expect(node.receiveAndSync({ ...route, from: 9, type: "InstallSnapshot", snapshot })).toEqual(
      [],
    );
    expect(node.status.isDiverged).toBe(false);
  });

  it("only drops the message while the leader's entry is not committed", () => {
    const node = commitEntries().at(3);
    const append = { type: "AppendEntries", prevLogIndex: 3, prevLogTerm: 2, entries: [] } as const;
    expect(node.receiveAndSync({ ...route, ...append, leaderCommit: 2 })).toEqual([]);
    expect(node.status.isDiverged).toBe(false);
    node.receive({ ...route, ...append, leaderCommit: 3 });
    expect(node.status.isDiverged).toBe(true);
  });
});
