import { hideRaftLimits } from "@octopii/common";
import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import {
  commandAt,
  GatedLog,
  GatedMachine,
  GatedSnapshots,
  oneChunk,
  openScriptedNode,
  type ScriptedNode,
} from "./scripted-node.ts";

const configuration = {
  voters: [1, 2, 3],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};
const head = { group: 0, from: 2, to: 1, term: 1 } as const;
const heartbeat = (commitIndex: number): Message => ({
  type: "Heartbeat",
  ...head,
  commitIndex,
  readRound: 0,
});
const offer = (index: number) =>
  ({ type: "InstallSnapshot", ...head, snapshot: { index, term: 1, configuration } }) as const;

const appended = (from: number, to: number, leaderCommit: number): Message => {
  const entries = Array.from({ length: to - from + 1 }, (_, at) => commandAt(from + at));
  return {
    type: "AppendEntries",
    ...head,
    prevLogIndex: from - 1,
    prevLogTerm: from === 1 ? 0 : 1,
    entries,
    leaderCommit,
  };
};

const parts = () => ({
  log: new GatedLog(),
  snapshots: new GatedSnapshots(),
  machine: new GatedMachine(),
});

async function expectWorking(
  { node, receiver, advance }: ScriptedNode,
  lastIndex: number,
): Promise<void> {
  receiver.receive(2, [appended(lastIndex + 1, lastIndex + 3, lastIndex + 3)]);
  await advance(5);
  receiver.receive(2, [heartbeat(lastIndex + 3)]);
  await advance(5);
  expect(node.stoppedBy).toBeNull();
  expect(node.status()).toMatchObject({ appliedIndex: lastIndex + 3 });
}

describe("a node with a scripted leader", () => {
  it("installs a snapshot that replaces entries being read for apply", async () => {
    const { log, snapshots, machine } = parts();
    log.log.write(Array.from({ length: 20 }, (_, at) => commandAt(at + 1)));
    log.hardState = { currentTerm: 1, votedFor: 0, commitIndex: 20 };
    machine.applying.isOpen = false;
    // After a restart, all 20 entries are read from storage, two at a time. The leader has
    // compacted far beyond them.
    const scripted = await openScriptedNode(
      { log, snapshots, machine },
      hideRaftLimits({ maxApplyBytes: 20 }),
    );
    await scripted.advance(5);
    const taken = scripted.receiver.receiveSnapshot(2, offer(50), oneChunk(50));
    await scripted.advance(5);
    await taken;
    expect(log.log.compactedIndex).toBe(50);
    machine.applying.open();
    await scripted.advance(10);
    expect(scripted.node.stoppedBy).toBeNull();
    expect(machine.count).toBe(50);
    await expectWorking(scripted, 50);
    await scripted.node.close();
  });

  it("keeps its own snapshot until the leader's snapshot is installed", async () => {
    const { log, snapshots, machine } = parts();
    const scripted = await openScriptedNode({ log, snapshots, machine }, { trailingEntries: 2 });
    const { node, receiver, advance } = scripted;
    receiver.receive(2, [appended(1, 10, 10)]);
    await advance(10);
    const first = node.snapshot();
    await advance(10);
    expect(await first).toMatchObject({ index: 10 });
    expect(log.log.compactedIndex).toBe(8);
    receiver.receive(2, [appended(11, 20, 20)]);
    await advance(10);
    // The node writes its next snapshot while the leader's arrives, and finishes before that one is
    // installed.
    snapshots.creating.isOpen = false;
    const own = node.snapshot().catch(() => undefined);
    await advance(2);
    log.installing.isOpen = false;
    snapshots.creating.isOpen = true;
    await receiver.receiveSnapshot(2, offer(50), oneChunk(50));
    await advance(5);
    snapshots.creating.open();
    await advance(5);
    await own;
    expect(node.status().compactedIndex).toBe(50);
    // After a crash at this point the log would be unchanged and would need a snapshot that covers
    // its compacted prefix.
    const usable = [...snapshots.stored.keys()].filter(
      (index) => index >= log.log.compactedIndex && index <= log.log.lastIndex,
    );
    expect(usable).not.toEqual([]);
    log.installing.open();
    await advance(5);
    await expectWorking(scripted, 50);
    await node.close();
  });

  it("passes a leader's snapshot to the core only after all data is stored", async () => {
    const { log, snapshots, machine } = parts();
    const { node, receiver, advance } = await openScriptedNode({ log, snapshots, machine });
    receiver.receive(2, [appended(1, 3, 3)]);
    await advance(10);
    const broken = async function* (): AsyncIterable<Uint8Array> {
      yield Uint8Array.of(9);
      throw new Error("the connection broke");
    };
    await expect(receiver.receiveSnapshot(2, offer(50), broken())).rejects.toThrow(
      "the connection broke",
    );
    await advance(5);
    expect(node.status()).toMatchObject({ compactedIndex: 0, lastIndex: 3 });
    snapshots.creating.isOpen = false;
    const taken = receiver.receiveSnapshot(2, offer(50), oneChunk(50));
    await advance(5);
    expect(node.status()).toMatchObject({ compactedIndex: 0, lastIndex: 3 });
    snapshots.creating.open();
    await taken;
    await advance(5);
    expect(node.status()).toMatchObject({ compactedIndex: 50, appliedIndex: 50 });
    await node.close();
  });

  it("serves a read only after applying the leader's read index", async () => {
    const { node, receiver, advance, sent } = await openScriptedNode(parts());
    receiver.receive(2, [appended(1, 3, 3)]);
    await advance(10);
    let served: number | null = null;
    void node.readIndex().then((index) => {
      served = index;
    });
    await advance(5);
    const { requestId } = sent.find(({ type }) => type === "ReadIndex") as Extract<
      Message,
      { type: "ReadIndex" }
    >;
    receiver.receive(2, [
      { type: "ReadIndexResponse", ...head, requestId, index: 5, rejection: null },
    ]);
    await advance(5);
    expect(served).toBeNull();
    receiver.receive(2, [appended(4, 6, 4)]);
    await advance(5);
    expect(served).toBeNull();
    receiver.receive(2, [heartbeat(6)]);
    await advance(10);
    expect(served).toBe(5);
    await node.close();
  });
});
