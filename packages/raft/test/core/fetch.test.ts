import { describe, expect, it, onTestFinished, vi } from "vitest";
import { RaftLog } from "../../src/log/raft-log.ts";
import { bytes, TestCluster, type TestReplica } from "./cluster.ts";
import { createLeader, summarizeAppends } from "./leader.ts";
import { accepted, heartbeatResponse, rejected } from "./messages.ts";

const route = { from: 2, to: 1, term: 1 };

describe("fetching uncached entries for a follower", () => {
  const options = { maxCacheBytes: 1, maxAppendBytes: 60, preVote: false };

  /** Creates a restarted leader with four entries on disk and none in the cache. */
  function restarted(): TestReplica {
    const replica = createLeader({ options, log: [1, 1, 1, 1], hardState: { commitIndex: 4 } });
    replica.holdFetches = true;
    replica.receive(rejected({ ...route, term: 2 }, 4, 1, 1));
    expect(replica.fetches).toEqual([{ peer: 2, from: 2, to: 5, maxBytes: 60 }]);
    return replica;
  }

  it("fetches once and sends the entries when they arrive", () => {
    const replica = restarted();
    replica.receive(heartbeatResponse({ ...route, term: 2 }));
    expect(replica.fetches).toHaveLength(1);
    expect(summarizeAppends(replica.finishFetches())).toEqual([[1, 4]]);
  });

  it("retries a stalled fetch with backoff and sends the result once", () => {
    const replica = restarted();
    const fetchTicks: number[] = [];
    for (let tick = 1; tick <= 100; tick++) {
      const before = replica.fetches.length;
      replica.step({ ticks: 1 });
      replica.receive(
        heartbeatResponse({ ...route, term: 2 }),
        heartbeatResponse({ ...route, from: 3, term: 2 }),
      );
      if (replica.fetches.length > before) fetchTicks.push(tick);
    }
    expect(fetchTicks).toEqual([10, 30, 70]);
    expect(summarizeAppends(replica.finishFetches())).toEqual([[1, 4]]);
  });

  it("fetches again if storage returns no entries", () => {
    const replica = restarted();
    replica.fetches.length = 0;
    replica.step({ fetched: [{ peer: 2, from: 2, entries: [] }] });
    expect(replica.fetches).toHaveLength(1);
  });

  it("discards a result that matches no request or the follower's old position", () => {
    const replica = restarted();
    const entries = replica.disk.read(2, 5, 1_000);
    expect(
      summarizeAppends(
        replica.step({ fetched: [{ peer: 2, from: 3, entries: entries.slice(1) }] }),
      ),
    ).toEqual([]);
    replica.receive(accepted({ ...route, term: 2 }, 3));
    expect(summarizeAppends(replica.step({ fetched: [{ peer: 2, from: 2, entries }] }))).toEqual(
      [],
    );
  });

  it("discards entries that no longer match the log", () => {
    const replica = restarted();
    const entries = replica.disk.read(2, 5, 1_000).map((entry) => ({ ...entry, term: 9 }));
    expect(summarizeAppends(replica.step({ fetched: [{ peer: 2, from: 2, entries }] }))).toEqual(
      [],
    );
  });

  it("sends a snapshot if the previous entry was compacted during the fetch", () => {
    const replica = restarted();
    const entries = replica.disk.read(2, 5, 1_000);
    replica.takeSnapshot(2);
    const sent = replica.step({ fetched: [{ peer: 2, from: 2, entries }] });
    expect(sent).toMatchObject([{ type: "InstallSnapshot", to: 2 }]);
  });

  it("leaves no gap between fetched and cached entries", () => {
    const cluster = new TestCluster(3, {
      ...options,
      maxEntryBytes: 60,
      maxUncommittedBytes: 10_000,
    });
    cluster.elect(1);
    cluster.partition(3);
    for (let i = 0; i < 30; i++) cluster.run(1, { proposals: [bytes(`${i}`)] });
    cluster.heal();
    cluster.tick(20);
    expect(cluster.at(3).state).toEqual(Array.from({ length: 30 }, (_, i) => `${i}`));
  });
});

it.each([
  ["drops applied entries that every follower has, except the latest", 3_001, 1_902],
  ["keeps applied entries that a follower lacks", 501, 1],
])("the leader's cache %s", (_title, lastOf3, firstCachedIndex) => {
  const markApplied = vi.spyOn(RaftLog.prototype, "markApplied");
  onTestFinished(() => markApplied.mockRestore());
  const replica = createLeader();
  for (let last = 1; last <= 3_001; last += 100) {
    if (last > 1) replica.step({ proposals: Array.from({ length: 100 }, () => bytes("x")) });
    const slow = accepted({ ...route, from: 3 }, Math.min(last, lastOf3));
    replica.receiveAndSync(accepted(route, last), slow);
  }
  expect(markApplied.mock.contexts.at(-1)).toMatchObject({ appliedIndex: 3_001, firstCachedIndex });
});
