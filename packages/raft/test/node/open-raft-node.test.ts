import { describe, expect, it } from "vitest";
import {
  createMemoryLogStorage,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.ts";
import type { Entry, HardState, SnapshotMetadata } from "../../src/index.ts";
import {
  catchError,
  Group,
  type Member,
  type OverrideDependencies,
  set,
  withVoters,
} from "./group.ts";

const snapshotAt = (index: number, term = 1): SnapshotMetadata => ({
  index,
  term,
  configuration: withVoters(1, 2, 3),
});

const entries = (from: number, to: number, term = 1): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, at) => ({
    index: from + at,
    term,
    kind: "command",
    data: set(`key ${from + at}`),
  }));

/** The contents of storage before the node opens. */
interface Contents {
  readonly compacted?: number;
  readonly last: number;
  readonly commit?: number;
  readonly snapshots?: readonly SnapshotMetadata[];
}

/**
 * Opens node 1 on storage with these contents. Each snapshot stores its index under the key
 * "snapshot".
 */
async function open(
  contents: Contents,
  dependencies: OverrideDependencies = () => ({}),
): Promise<{ group: Group; member: Member }> {
  const { compacted = 0, last, commit = 0, snapshots = [] } = contents;
  const hardState: HardState = { currentTerm: 1, votedFor: 0, commitIndex: commit };
  const group = new Group({});
  const log = createMemoryLogStorage();
  await log.append(0, hardState, entries(1, last));
  if (compacted > 0) await log.compact(0, compacted);
  const storage = createMemorySnapshotStorage();
  for (const metadata of snapshots) {
    const writer = await storage.create(0, metadata);
    await writer.write(
      new TextEncoder().encode(`${JSON.stringify(["snapshot", `${metadata.index}`])}\n`),
    );
    await writer.commit();
  }
  const member = await group.start(1, {}, (all) => ({
    storage: log,
    snapshots: storage,
    ...dependencies(all),
  }));
  await group.advance(5);
  return { group, member };
}

describe("a node that restarts", () => {
  it("restores the snapshot and applies the committed entries after it", async () => {
    const { group, member } = await open({
      compacted: 5,
      last: 12,
      commit: 10,
      snapshots: [snapshotAt(8)],
    });
    expect(member.node.status()).toMatchObject({
      appliedIndex: 10,
      commitIndex: 10,
      lastIndex: 12,
      compactedIndex: 5,
      snapshotIndex: 8,
    });
    expect([7, 8, 9, 10, 11].map((at) => member.machine.get(`key ${at}`))).toEqual([
      null,
      null,
      "key 9",
      "key 10",
      null,
    ]);
    expect(member.machine.get("snapshot")).toBe("8");
    await group.close();
  });

  it("restores the newest snapshot that matches its log", async () => {
    const snapshots = [snapshotAt(4), snapshotAt(6), snapshotAt(9, 7), snapshotAt(40)];
    const { group, member } = await open({ compacted: 4, last: 12, snapshots });
    expect(member.machine.get("snapshot")).toBe("6");
    expect(member.node.status()).toMatchObject({
      snapshotIndex: 6,
      appliedIndex: 6,
      commitIndex: 6,
    });
    await group.close();
  });

  it("uses the initial configuration when the log is complete and has no snapshot", async () => {
    const { group, member } = await open({ last: 3, commit: 3 });
    expect(member.node.status()).toMatchObject({
      appliedIndex: 3,
      configuration: { voters: [1, 2, 3] },
    });
    await group.close();
  });

  it("prefers the snapshot's configuration to the initial one", async () => {
    const later = { ...snapshotAt(3), configuration: withVoters(1, 5) };
    const { group, member } = await open({ compacted: 3, last: 3, snapshots: [later] });
    expect(member.node.status().configuration.voters).toEqual([1, 5]);
    await group.close();
  });

  it("keeps all data when the whole group restarts", async () => {
    const group = await Group.open({ options: { snapshotThreshold: 10, trailingEntries: 2 } });
    const leader = await group.elect(1);
    for (let round = 0; round < 5; round++) await group.write(leader, 7, `round ${round}`);
    for (const id of [1, 2, 3]) await group.member(id).crash();
    for (const id of [1, 2, 3]) await group.start(id);
    await group.elect(2);
    for (const id of [1, 2, 3]) {
      await group.until(() => group.member(id).machine.get("round 4 6") !== null);
      for (let round = 0; round < 5; round++)
        expect(group.member(id).machine.get(`round ${round} 3`)).toBe(`round ${round} 3`);
    }
    await group.close();
  });
});

describe("a node whose storage lacks acknowledged data", () => {
  const inconsistent = { code: "OCTOPII_RAFT_STORAGE_INCONSISTENT", outcome: "failed" };

  const disks: Readonly<Record<string, [Contents, RegExp, OverrideDependencies?]>> = {
    "the log ends before the commit index": [
      { last: 3, commit: 5 },
      /ends at 3, but entry 5 was committed/,
    ],
    "the log is compacted and there is no snapshot": [
      { compacted: 4, last: 6, commit: 5 },
      /starts after entry 4, but no snapshot/,
    ],
    "the log is compacted beyond every snapshot": [
      { compacted: 4, last: 6, commit: 5, snapshots: [snapshotAt(3)] },
      /starts after entry 4, but no snapshot/,
    ],
    "the only snapshot conflicts with the log": [
      { compacted: 4, last: 6, commit: 5, snapshots: [snapshotAt(5, 3)] },
      /starts after entry 4, but no snapshot/,
    ],
    "the only snapshot is beyond the end of the log": [
      { compacted: 4, last: 6, commit: 5, snapshots: [snapshotAt(9)] },
      /starts after entry 4, but no snapshot/,
    ],
    "the snapshots dependency is missing": [
      { compacted: 4, last: 6, commit: 5, snapshots: [snapshotAt(5)] },
      /starts after entry 4, but no snapshot/,
      () => ({ snapshots: undefined }) as unknown as Record<string, never>,
    ],
    "the state machine has no restore": [
      { compacted: 4, last: 6, commit: 5, snapshots: [snapshotAt(5)] },
      /the state machine has no restore/,
      ({ stateMachine }) => ({
        stateMachine: { apply: (commands) => stateMachine.apply(commands) },
      }),
    ],
  };

  it.each(Object.entries(disks))(
    "fails to open when %s",
    async (_why, [contents, message, dependencies]) => {
      const rejected = await catchError(open(contents, dependencies));
      expect(rejected).toMatchObject({ ...inconsistent, message: expect.stringMatching(message) });
    },
  );
});

describe("a node with unreadable storage or invalid settings", () => {
  it("fails to open with the storage error", async () => {
    const corruption = new Error("a record is corrupt");
    const load = () => Promise.reject(corruption);
    const list = () => Promise.reject(corruption);
    expect(
      await catchError(
        open({ last: 3 }, ({ storage }) => ({ storage: Object.assign(storage, { load }) })),
      ),
    ).toBe(corruption);
    expect(
      await catchError(
        open({ last: 3 }, ({ snapshots }) => ({
          snapshots: Object.assign(snapshots ?? {}, { list }) as never,
        })),
      ),
    ).toBe(corruption);
    const corrupted = createMemorySnapshotStorage();
    const writer = await corrupted.create(0, snapshotAt(2));
    await writer.commit();
    corrupted.corrupt(0, 2);
    expect(await catchError(open({ last: 3 }, () => ({ snapshots: corrupted })))).toMatchObject({
      message: "The snapshot at index 2 of group 0 is corrupt.",
    });
  });

  it("rejects invalid options or members and lists every problem", async () => {
    const group = new Group({});
    await expect(group.start(1, { tickMs: 0, snapshotStallMs: -1 })).rejects.toThrow(
      /tickMs must be a number above 0.*snapshotStallMs/,
    );
    await expect(group.start(1, { electionTicks: 1 })).rejects.toThrow(/electionTicks/);
    await expect(new Group({ voters: [1, 1] }).start(1)).rejects.toThrow(RangeError);
  });

  it("rejects a log with a later term than the hard state, since a vote is lost", async () => {
    const log = createMemoryLogStorage();
    await log.append(0, { currentTerm: 1, votedFor: 0, commitIndex: 0 }, entries(1, 1, 5));
    const error = await catchError(
      new Group({ voters: [1] }).start(1, {}, () => ({ storage: log })),
    );
    expect(error).toMatchObject({
      code: "OCTOPII_RAFT_STORAGE_INCONSISTENT",
      details: { lastTerm: 5, currentTerm: 1 },
    });
  });
});

describe("invalid arguments of openRaftNode", () => {
  it.each([0, -1, 1.5, Number.NaN, "1"])("rejects the id %s", async (id) => {
    await expect(new Group({}).start(id as number)).rejects.toBeInstanceOf(RangeError);
  });

  it.each<[string, () => unknown, string]>([
    ...[undefined, null, "4", Number.NaN, 4n, -1, 4.5].map(
      (index): [string, () => unknown, string] => [
        `the ${typeof index} index ${index}`,
        () => ({ index, membershipEntries: [] }),
        "resume(): index must be",
      ],
    ),
    ["a bare index", () => 4, "resume(): its result must be"],
    ["no membership entries", () => ({ index: 4 }), "resume(): membershipEntries must be"],
    [
      "a size as text",
      () => ({ index: 4, membershipEntries: [], bytesSinceSnapshot: "9" }),
      "resume(): bytesSinceSnapshot must be",
    ],
    ["a Promise", () => Promise.reject(new Error("EIO")), "resume() must be synchronous"],
  ])("rejects a resume() that returns %s", async (_what, resume, message) => {
    const opened = open({ last: 6, snapshots: [snapshotAt(3)] }, ({ stateMachine }) => ({
      stateMachine: Object.assign(stateMachine, { resume }),
    }));
    await expect(opened).rejects.toThrow(message);
  });

  it("rejects a state machine with snapshot() but no restore()", async () => {
    const group = new Group({ voters: [1] });
    const started = group.start(1, {}, ({ stateMachine }) => {
      const { apply, snapshot } = stateMachine;
      return {
        stateMachine: {
          apply: apply.bind(stateMachine),
          ...(snapshot !== undefined && { snapshot: snapshot.bind(stateMachine) }),
        },
      };
    });
    await expect(started).rejects.toThrow("has snapshot() but no restore()");
  });
});

it("reports the applied index while it replays the log", async () => {
  const group = await Group.open({ voters: [1] });
  const leader = await group.elect(1);
  await group.write(leader, 5);
  await leader.node.close();
  const applied: (() => void)[] = [];
  const stateMachine = {
    apply: (commands: readonly unknown[]) =>
      new Promise<null[]>((resolve) => {
        applied.push(() => resolve(commands.map(() => null)));
      }),
  };
  await group.start(1, { maxApplyBytes: 1 }, () => ({ stateMachine }));
  const { node } = group.member(1);
  const seen: number[] = [];
  for (let at = 0; at < 5; at++) {
    await group.until(() => applied.length > at);
    seen.push(node.status().appliedIndex);
    applied[at]?.();
  }
  await group.until(() => node.status().appliedIndex >= 6);
  expect(seen).toEqual([1, 2, 3, 4, 5]);
  await group.close();
});

it("still drops a large trailing log after resuming with an infinite byte count", async () => {
  const group = await Group.open({ voters: [1] });
  const leader = await group.elect(1);
  await group.write(leader, 2);
  const { appliedIndex: index } = leader.node.status();
  await leader.node.close();
  const resume = () => ({ index, membershipEntries: [], bytesSinceSnapshot: Infinity });
  await group.start(1, { snapshotBytes: 1_000, trailingEntries: 1_000 }, ({ stateMachine }) => ({
    stateMachine: Object.assign(stateMachine, { resume }),
  }));
  await group.until(() => leader.isLeader);
  for (let count = 0; count < 20; count++) await group.write(leader, 1);
  expect(leader.node.status().compactedIndex).toBeGreaterThan(index);
  await group.close();
});
