import { describe, expect, it } from "vitest";
import type { RaftNodeOptions, SnapshotStorage, SnapshotView } from "../../src/index.ts";
import { catchError, createRecordingLogger, Group, type Member, set } from "./group.ts";
import { createMemoryKeyValue } from "./memory-key-value.ts";

/** Opens a single voter with 20 keys. Automatic snapshots are off unless `options` enables them. */
async function openSingleVoter(
  options: RaftNodeOptions = {},
): Promise<{ group: Group; member: Member }> {
  const group = await Group.open({
    voters: [1],
    options: { snapshotThreshold: 0, snapshotBytes: 0, trailingEntries: 5, ...options },
  });
  const member = await group.elect(1);
  for (let at = 0; at < 20; at++) await group.waitFor(member.node.propose(set(`key ${at}`)));
  return { group, member };
}

/** Restores the newest snapshot into a new state machine, as a restart would. */
async function stored(
  member: Member,
): Promise<{ index: number; get: (key: string) => string | null }> {
  const index = (await member.snapshots.list(0)).at(-1)?.index ?? 0;
  const machine = createMemoryKeyValue();
  await machine.restore(member.snapshots.read(0, index));
  return { index, get: (key) => machine.get(key) };
}

const indexes = async (member: Member): Promise<number[]> =>
  (await member.snapshots.list(0)).map(({ index }) => index);

describe("a snapshot on demand", () => {
  it("captures the current state and compacts all but the trailing entries", async () => {
    const { group, member } = await openSingleVoter();
    const taken = await group.waitFor(member.node.snapshot());
    expect(taken).toEqual({
      index: 21,
      term: 1,
      configuration: member.node.status().configuration,
    });
    await group.advance(2);
    expect(member.node.status()).toMatchObject({
      snapshotIndex: 21,
      compactedIndex: 16,
      lastIndex: 21,
    });
    expect(await member.log.load(0)).toMatchObject({ compactedIndex: 16, lastIndex: 21 });
    expect((await stored(member)).get("key 19")).toBe("key 19");
    await group.close();
  });

  it("is shared by concurrent callers, and reused until more entries are applied", async () => {
    const { group, member } = await openSingleVoter({ snapshotBytesPerSecond: 2_000 });
    let calls = 0;
    const snapshot = member.machine.snapshot;
    member.machine.snapshot = () => {
      calls++;
      return snapshot.call(member.machine);
    };
    const first = member.node.snapshot();
    await group.advance(5);
    await group.waitFor(member.node.propose(set("later")));
    const second = member.node.snapshot();
    expect(await group.waitFor(second)).toEqual(await group.waitFor(first));
    expect(calls).toBe(1);
    expect((await stored(member)).get("later")).toBeNull();
    expect((await group.waitFor(member.node.snapshot())).index).toBe(22);
    expect((await group.waitFor(member.node.snapshot())).index).toBe(22);
    expect(calls).toBe(2);
    await group.close();
  });

  it("fails without applied entries, snapshot storage or a snapshot method", async () => {
    const rejected = { code: "OCTOPII_RAFT_SNAPSHOT_FAILED", outcome: "failed" };
    const empty = await Group.open();
    expect(await empty.waitFor(catchError(empty.member(1).node.snapshot()))).toMatchObject(
      rejected,
    );
    await empty.close();
    const ways: Parameters<Group["start"]>[2][] = [
      ({ storage, network, stateMachine, clock, scheduler, random }) => ({
        ...{ storage, network, stateMachine, clock, scheduler, random },
        snapshots: undefined as unknown as SnapshotStorage,
      }),
      ({ stateMachine }) => ({
        stateMachine: { apply: (commands) => stateMachine.apply(commands) },
      }),
    ];
    for (const way of ways) {
      const group = new Group({ voters: [1] });
      const member = await group.start(1, {}, way);
      await group.elect(1);
      expect(await group.waitFor(catchError(member.node.snapshot()))).toMatchObject(rejected);
      expect(member.node.stoppedBy).toBeNull();
      await group.close();
    }
  });

  it("removes older snapshots even if the log is not compacted", async () => {
    const { group, member } = await openSingleVoter({ trailingEntries: 1_000 });
    for (let round = 0; round < 4; round++) {
      await group.waitFor(member.node.propose(set("again", `${round}`)));
      await group.waitFor(member.node.snapshot());
      await group.advance(3);
    }
    expect(await indexes(member)).toEqual([25]);
    expect(member.node.status().compactedIndex).toBe(0);
    await group.close();
  });
});

describe("automatic snapshots", () => {
  it("takes one after snapshotThreshold entries", async () => {
    const { group, member } = await openSingleVoter({ snapshotThreshold: 8, trailingEntries: 2 });
    await group.advance(3);
    expect(await indexes(member)).toEqual([16]);
    expect(member.node.status().compactedIndex).toBe(14);
    await group.close();
  });

  it("takes one after snapshotBytes", async () => {
    const { group, member } = await openSingleVoter({ snapshotBytes: 20_000 });
    expect(await indexes(member)).toEqual([]);
    for (let at = 0; at < 3; at++)
      await group.waitFor(member.node.propose(set("large", "x".repeat(10_000))));
    await group.advance(3);
    expect(await indexes(member)).toEqual([23]);
    await group.close();
  });

  it("takes none when both limits are 0", async () => {
    const { group, member } = await openSingleVoter();
    await group.write(member, 500);
    expect(await indexes(member)).toEqual([]);
    expect(member.node.status().compactedIndex).toBe(0);
    await group.close();
  });

  it("takes one at a time, and keeps counting entries meanwhile", async () => {
    const { group, member } = await openSingleVoter({
      snapshotThreshold: 10,
      snapshotBytesPerSecond: 4_000,
    });
    let reading = 0;
    let most = 0;
    const read = member.machine.snapshot;
    member.machine.snapshot = () => {
      const chunks = (read.call(member.machine) as SnapshotView).chunks;
      const counted = (async function* () {
        most = Math.max(most, ++reading);
        yield* chunks;
        reading--;
      })();
      return { chunks: counted };
    };
    for (let at = 0; at < 300; at++)
      await group.waitFor(member.node.propose(set(`more ${at % 40}`)));
    await group.until(() => reading === 0);
    expect(most).toBe(1);
    expect(
      member.events.filter((event) => event.type === "snapshot" && event.phase === "available")
        .length,
    ).toBeGreaterThan(1);
    await group.close();
  });
});

describe("while a snapshot is taken", () => {
  it("accepts writes and excludes them from the snapshot", async () => {
    const { group, member } = await openSingleVoter({ snapshotBytesPerSecond: 1_000 });
    const before = group.time.clock.now();
    let isTaken = false;
    const taken = member.node.snapshot().then((metadata) => {
      isTaken = true;
      return metadata;
    });
    await group.advance(2);
    for (let at = 0; at < 20; at++) {
      const startedAt = group.time.clock.now();
      await group.waitFor(member.node.propose(set(`key ${at}`, "changed")));
      expect(group.time.clock.now() - startedAt).toBeLessThanOrEqual(2);
    }
    expect(isTaken).toBe(false);
    const { index } = await group.waitFor(taken);
    expect(index).toBe(21);
    // 20 lines of about 18 bytes, at one byte per millisecond.
    expect(group.time.clock.now() - before).toBeGreaterThan(200);
    const state = await stored(member);
    for (let at = 0; at < 20; at++) expect(state.get(`key ${at}`)).toBe(`key ${at}`);
    await group.close();
  });

  it("calls snapshot() only between apply batches", async () => {
    let isApplying = false;
    const seen: boolean[] = [];
    const group = await Group.open({
      voters: [1],
      options: { snapshotThreshold: 3, trailingEntries: 0 },
      dependencies: (_id, { stateMachine, scheduler }) => ({
        stateMachine: {
          apply: async (commands) => {
            isApplying = true;
            await new Promise<void>((resolve) => void scheduler.setTimer(2, resolve));
            isApplying = false;
            return stateMachine.apply(commands);
          },
          snapshot: () => {
            seen.push(isApplying);
            return group.member(1).machine.snapshot();
          },
          restore: () => Promise.resolve(),
        },
      }),
    });
    const member = await group.elect(1);
    for (let at = 0; at < 20; at++) {
      void catchError(member.node.propose(set(`key ${at}`)));
      await group.advance(1);
    }
    await group.waitFor(member.node.readIndex());
    await group.waitFor(member.node.snapshot());
    expect(seen.length).toBeGreaterThan(2);
    expect(seen).not.toContain(true);
    const { index, get } = await stored(member);
    expect(get(`key ${index - 2}`)).toBe(`key ${index - 2}`);
    expect(get(`key ${index - 1}`)).toBeNull();
    await group.close();
  });
});

it("limits the trailing entries to about snapshotBytes", async () => {
  const { group, member } = await openSingleVoter({
    snapshotBytes: 100_000,
    trailingEntries: 10_000,
  });
  for (let at = 0; at < 100; at++)
    await group.waitFor(member.node.propose(set("key", "x".repeat(10_000))));
  await group.advance(100);
  const { snapshotIndex, compactedIndex } = member.node.status();
  expect(snapshotIndex).toBeGreaterThan(110);
  expect(snapshotIndex - compactedIndex).toBe(10);
  await group.close();
});

it("warns when the state machine supports snapshots but has no snapshot storage", async () => {
  const { logger, warnings } = createRecordingLogger();
  const group = await Group.open({
    voters: [1],
    dependencies: () => ({ snapshots: undefined, logger }) as never,
  });
  expect(warnings.map(({ message }) => message)).toEqual([
    expect.stringContaining("compaction is disabled"),
  ]);
  await group.close();
});

it("keeps at most twice snapshotBytes of log on every voter", async () => {
  const group = await Group.open({ options: { snapshotBytes: 200_000 } });
  const leader = await group.elect(1);
  let mostEntries = 0;
  for (let at = 0; at < 100; at++) {
    await group.waitFor(leader.node.propose(set("key", "x".repeat(10_000))));
    await group.advance(10);
    for (const id of [1, 2, 3]) {
      const { lastIndex, compactedIndex } = group.member(id).node.status();
      mostEntries = Math.max(mostEntries, lastIndex - compactedIndex);
    }
  }
  expect(mostEntries).toBeLessThanOrEqual(42);
  await group.close();
});
