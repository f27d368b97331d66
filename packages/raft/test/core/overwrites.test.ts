import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { PendingWrites } from "../../src/core/pending-writes.ts";
import type { Message } from "../../src/index.ts";
import { TestReplica } from "./cluster.ts";
import {
  accepted,
  append,
  createSnapshot,
  heartbeat,
  install,
  only,
  requestVote,
  vote,
} from "./messages.ts";

/** Creates a follower that has received `messages` and has not completed any write. */
function follower(...messages: Message[]): TestReplica {
  const replica = new TestReplica(3);
  for (const metadata of [createSnapshot(1, 2), createSnapshot(2, 2)])
    replica.disk.snapshots.push({ metadata, state: [] });
  for (const message of messages) replica.receive(message);
  return replica;
}

const from = (leader: number, term: number) => ({ from: leader, to: 3, term });
const acknowledged = (messages: readonly Message[]): number[] =>
  only("AppendEntriesResponse", messages).map(({ term, index }) => 10 * term + index);

describe("in-flight writes that overwrite entries (A→B→A)", () => {
  it("does not mark a replacement entry durable when the first write completes", () => {
    const replica = follower(append(from(1, 1), [0, 0], [1]), append(from(2, 2), [0, 0], [2]));
    replica.sync(1);
    expect(replica.status.durableIndex).toBe(0);
    replica.sync(1);
    expect(replica.status.durableIndex).toBe(1);
    expect(replica.disk.entries.map(({ term }) => term)).toEqual([2]);
  });

  it("marks an entry durable only on its own write, with three writes in flight", () => {
    const replica = follower(
      append(from(1, 1), [0, 0], [1]),
      append(from(2, 2), [0, 0], [2]),
      append(from(1, 3), [0, 0], [3], 1),
    );
    for (const durable of [0, 0, 1]) {
      replica.sync(1);
      expect(replica.status).toMatchObject({
        durableIndex: durable,
        commitIndex: 1,
        appliedIndex: durable,
      });
    }
    expect(replica.state).toEqual(["3.1"]);
  });

  it("marks entries that were not replaced durable on the first write", () => {
    const replica = follower(
      append(from(1, 1), [0, 0], [1, 1, 1]),
      append(from(2, 2), [1, 1], [2, 2]),
      append(from(1, 3), [2, 2], [3]),
    );
    const durable = [1, 2, 3].map(() => {
      replica.sync(1);
      return replica.status.durableIndex;
    });
    expect(durable).toEqual([1, 2, 3]);
    expect(replica.disk.entries.map(({ term }) => term)).toEqual([1, 2, 3]);
  });

  it("handles completions that are reported together in order", () => {
    const replica = follower(
      append(from(1, 1), [0, 0], [1, 1]),
      append(from(2, 2), [0, 0], [2]),
      append(from(1, 3), [1, 2], [3]),
    );
    const last = replica.writes[2]?.sequence ?? 0;
    for (const write of replica.writes.splice(0)) replica.disk.write(write);
    const messages = replica.step({ durableSequence: last });
    expect(replica.status.durableIndex).toBe(2);
    // Each acknowledgement carries its original term, so only that term's leader accepts it.
    expect(acknowledged(messages)).toEqual([12, 21, 32]);
  });

  it("does not count writes before a snapshot towards the entries after it", () => {
    const replica = follower(
      append(from(1, 1), [0, 0], [1, 1, 1]),
      install(from(2, 2), createSnapshot(2, 2)),
      append(from(2, 2), [2, 2], [2], 3),
    );
    for (const durable of [0, 2, 3]) {
      replica.sync(1);
      expect(replica.status.durableIndex).toBe(durable);
    }
    expect(replica.disk).toMatchObject({ compactedIndex: 2, entries: [{ index: 3, term: 2 }] });
    expect(replica.status.appliedIndex).toBe(3);
  });

  it("does not restore in-flight entries that a shorter snapshot discarded", () => {
    const replica = follower(
      append(from(1, 1), [0, 0], [1, 1, 1, 1]),
      install(from(2, 2), createSnapshot(1, 2)),
    );
    replica.sync(1);
    expect(replica.status).toMatchObject({ lastIndex: 1, durableIndex: 0 });
    replica.sync();
    expect(replica.status).toMatchObject({ lastIndex: 1, durableIndex: 1 });
  });

  it("writes a snapshot and the following entries together", () => {
    const replica = follower(append(from(1, 1), [0, 0], [1]));
    replica.receive(install(from(2, 2), createSnapshot(2, 2)), append(from(2, 2), [2, 2], [2, 2]));
    expect(replica.writes.at(-1)).toMatchObject({
      snapshot: { index: 2 },
      entries: [{ index: 3 }, { index: 4 }],
      lazy: false,
    });
    replica.sync();
    expect(replica.status).toMatchObject({ durableIndex: 4, lastIndex: 4 });
  });

  it("counts a new leader's entries only when their own write completes", () => {
    const replica = new TestReplica(3, { options: { preVote: false, checkQuorum: false } });
    replica.receive(append(from(1, 1), [0, 0], [1, 1]));
    replica.receive(append(from(2, 2), [0, 0], [2]));
    replica.receive(heartbeat(from(2, 2)));
    replica.step({ ticks: 13 });
    expect(replica.status).toMatchObject({ role: "candidate", currentTerm: 3, lastIndex: 1 });
    expect(replica.writes).toHaveLength(3);
    replica.sync(1);
    expect(replica.status.durableIndex).toBe(0);
    // Vote requests wait until the log that they describe is durable.
    expect(only("RequestVote", replica.sync(1))).toEqual([]);
    expect(only("RequestVote", replica.sync(1))).toHaveLength(2);
    replica.receive(vote({ from: 1, to: 3, term: 3 }));
    replica.receive(accepted({ from: 1, to: 3, term: 3 }, 2));
    expect(replica.status).toMatchObject({ role: "leader", commitIndex: 0 });
    replica.sync();
    expect(replica.status.commitIndex).toBe(2);
  });

  it("sends a vote only after all earlier writes complete", () => {
    const voter = follower(append(from(1, 1), [0, 0], [1]), append(from(2, 2), [0, 0], [2]));
    voter.step({ forgetLeader: true });
    voter.receive(requestVote(from(1, 3), 1, 2));
    expect(only("RequestVoteResponse", voter.sync(2))).toEqual([]);
    expect(voter.sync(1)).toMatchObject([{ granted: true }]);
    expect(voter.disk).toMatchObject({
      hardState: { currentTerm: 3, votedFor: 1 },
      entries: [{ term: 2 }],
    });
  });

  it("keeps durable entries equal to the disk under random appends and snapshots", () => {
    for (let seed = 1; seed <= 40; seed++) {
      const random = createRandom(seed);
      const pick = (count: number): number => random.uint32() % count;
      const replica = new TestReplica(3, { options: { checkQuorum: false } });
      const model: number[] = [];
      let term = 1;
      for (let turn = 0; turn < 40; turn++) {
        if (pick(3) === 0) term++;
        const after =
          replica.status.commitIndex + pick(model.length - replica.status.commitIndex + 1);
        if (pick(8) === 0 && model.length > 0) {
          const { commitIndex } = replica.status;
          const index = commitIndex + 1 + pick(model.length - commitIndex + 3);
          const metadata = createSnapshot(index, term);
          replica.disk.snapshots.push({ metadata, state: [] });
          const { compactedIndex } = replica.status;
          replica.receive(install({ from: 1 + (term % 2), to: 3, term }, metadata));
          if (replica.status.compactedIndex > compactedIndex) {
            model.length = index;
            model[index - 1] = term;
          }
        } else {
          const terms = Array.from({ length: pick(3) }, () => term);
          const prevTerm = after === 0 ? 0 : (model[after - 1] ?? 0);
          replica.receive(append({ from: 1 + (term % 2), to: 3, term }, [after, prevTerm], terms));
          if (terms.some((value, i) => model[after + i] !== value))
            model.splice(after, Number.POSITIVE_INFINITY, ...terms);
        }
        replica.sync(pick(replica.writes.length + 1));
        const { durableIndex, compactedIndex, lastIndex } = replica.status;
        expect(lastIndex).toBe(model.length);
        if (durableIndex > compactedIndex)
          expect(replica.disk.lastIndex).toBeGreaterThanOrEqual(durableIndex);
        for (let index = compactedIndex + 1; index <= durableIndex; index++) {
          expect(replica.disk.entries[index - replica.disk.compactedIndex - 1]?.term).toBe(
            model[index - 1],
          );
        }
      }
    }
  });
});

describe("PendingWrites", () => {
  it("completes writes in order and returns their messages and sync status", () => {
    const writes = new PendingWrites();
    const messages = [1, 2, 3].map((index) => accepted(from(3, index), index));
    const sequences = messages.map((message, i) => writes.add(10 * (i + 1), [message], i === 2));
    expect(sequences).toEqual([1, 2, 3]);
    expect(writes.complete(2)).toEqual({
      lastIndex: 20,
      messages: messages.slice(0, 2),
      isSynced: true,
    });
    expect(writes.size).toBe(1);
    expect(writes.complete(2)).toEqual({ lastIndex: 0, messages: [], isSynced: false });
    expect(writes.complete(3)).toEqual({
      lastIndex: 30,
      messages: messages.slice(2),
      isSynced: false,
    });
  });

  it("completes a large backlog in linear time", () => {
    const writes = new PendingWrites();
    const message = accepted(from(3, 1), 1);
    const count = 40_000;
    for (let i = 0; i < count; i++) writes.add(1, [message], false);
    // Measure CPU time so that machine load does not matter. A single pass takes milliseconds; a
    // copy per write would take many seconds.
    const before = process.cpuUsage();
    expect(writes.complete(count).messages).toHaveLength(count);
    const { user, system } = process.cpuUsage(before);
    expect((user + system) / 1_000).toBeLessThan(1_000);
  });

  it("throws if storage reports an unknown write", () => {
    expect(() => new PendingWrites().complete(1)).toThrow(
      /storage reported write 1, but the last write was 0/,
    );
  });

  it("invalidates only the replaced entries", () => {
    const writes = new PendingWrites();
    for (const lastIndex of [3, 5, 8]) writes.add(lastIndex, [], false);
    writes.invalidateFrom(5);
    expect([1, 2, 3].map((sequence) => writes.complete(sequence).lastIndex)).toEqual([3, 4, 4]);
  });
});
