import { describe, expect, it } from "vitest";
import { createLeader } from "./leader.ts";
import { accepted } from "./messages.ts";
import { TestReplica } from "./replica.ts";

const kibibyte = 1024;
const options = {
  maxUncommittedBytes: 64 * kibibyte,
  maxEntryBytes: 16 * kibibyte,
  maxCacheBytes: 64 * kibibyte,
};

/** Proposes until the leader rejects a proposal. @returns the number of bytes accepted. */
function flood(replica: TestReplica, onProposed: () => void): number {
  const route = { from: 2, to: 1, term: replica.status.currentTerm };
  for (let count = 0; count < 100; count++) {
    replica.step({ proposals: [new Uint8Array(15 * kibibyte)] });
    if (replica.proposed?.rejection === "tooManyUncommittedBytes") return count * 15 * kibibyte;
    onProposed();
    for (const from of [2, 3])
      replica.receive(accepted({ ...route, from }, replica.status.lastIndex));
  }
  throw new Error("no proposal was rejected");
}

describe("leader back-pressure", () => {
  it("limits proposals while the state machine is stalled, even if all are committed", () => {
    const replica = createLeader({ options });
    replica.holdApply = true;
    expect(flood(replica, () => replica.sync())).toBeLessThanOrEqual(options.maxUncommittedBytes);
    expect(replica.status.commitIndex).toBe(replica.status.lastIndex);
    // The leader accepts proposals again once the state machine resumes.
    replica.holdApply = false;
    replica.finishApply();
    replica.step({ proposals: [new Uint8Array(kibibyte)] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: null });
  });

  it("limits proposals while its disk is stalled, even if the followers commit", () => {
    const replica = createLeader({ options });
    expect(flood(replica, () => undefined)).toBeLessThanOrEqual(options.maxUncommittedBytes);
    replica.sync();
    replica.step({ proposals: [new Uint8Array(kibibyte)] });
    expect(replica.proposed).toMatchObject({ count: 1, rejection: null });
  });
});

describe("a follower with a stalled state machine", () => {
  it("bounds its entry cache and reads older entries from disk", () => {
    const replica = new TestReplica(1, { options: { maxCacheBytes: 4 * kibibyte } });
    replica.holdApply = true;
    const entries = 200;
    for (let index = 1; index <= entries; index++) {
      const entry = {
        index,
        term: 1,
        kind: "command",
        data: new Uint8Array(kibibyte).fill(65),
      } as const;
      const route = {
        type: "AppendEntries",
        group: 0,
        from: 2,
        to: 1,
        term: 1,
        leaderCommit: index,
      } as const;
      replica.receiveAndSync({
        ...route,
        prevLogIndex: index - 1,
        prevLogTerm: index === 1 ? 0 : 1,
        entries: [entry],
      });
    }
    replica.finishApply();
    // The next range has been evicted from the cache.
    expect(replica.applying).toMatchObject({ from: 2, entries: null });
    replica.holdApply = false;
    replica.finishApply();
    expect(replica.status.appliedIndex).toBe(entries);
    expect(replica.applied.map(({ index }) => index)).toEqual(
      Array.from({ length: entries }, (_, i) => i + 1),
    );
  });
});
