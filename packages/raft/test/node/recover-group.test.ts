import { describe, expect, it } from "vitest";
import { encodeConfigurationChange } from "../../src/configuration/index.ts";
import {
  createMemoryLogStorage,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.ts";
import type { MemorySnapshotStorage } from "../../src/conformance/memory/memory-snapshot-storage.ts";
import {
  type Entry,
  emptyConfiguration,
  type HardState,
  inspectGroup,
  recoverGroup,
  type SnapshotMetadata,
} from "../../src/index.ts";
import { Group, set, withVoters } from "./group.ts";

const command = (index: number, term: number): Entry => ({
  index,
  term,
  kind: "command",
  data: set(`key ${index}`),
});
const commands = (last: number, term: number): Entry[] =>
  Array.from({ length: last }, (_, at) => command(at + 1, term));
const snapshotAt = (index: number, term: number): SnapshotMetadata => ({
  index,
  term,
  configuration: withVoters(1, 2, 3),
});

/** Creates a storage with these snapshots. Each stores its index under the key "snapshot". */
async function createSnapshots(
  ...all: readonly SnapshotMetadata[]
): Promise<MemorySnapshotStorage> {
  const snapshots = createMemorySnapshotStorage();
  for (const metadata of all) {
    const writer = await snapshots.create(0, metadata);
    await writer.write(
      new TextEncoder().encode(`${JSON.stringify(["snapshot", `${metadata.index}`])}\n`),
    );
    await writer.commit();
  }
  return snapshots;
}

describe("recovering a group from one disk", () => {
  it("makes the node the only voter and keeps its whole log, even during a change", async () => {
    const storage = createMemoryLogStorage();
    // The change was never completed. Its joint configuration needs a quorum of both 1, 2, 3 and 1,
    // 4, 5.
    const changes = [4, 5].map((nodeId) => ({ type: "addVoter" as const, nodeId }));
    const change = {
      transition: "explicit",
      changes: [...changes, { type: "removeNode", nodeId: 2 }, { type: "removeNode", nodeId: 3 }],
    } as const;
    const joint: Entry = {
      index: 4,
      term: 3,
      kind: "configuration",
      data: encodeConfigurationChange(change),
    };
    await storage.append(0, { currentTerm: 7, votedFor: 3, commitIndex: 2 }, [
      command(1, 1),
      command(2, 1),
      command(3, 3),
      joint,
      command(5, 3),
    ]);
    expect(await recoverGroup({ storage }, 1, await inspectGroup({ storage }))).toBe(6);
    const group = new Group({});
    const member = await group.start(1, {}, () => ({ storage }));
    await group.until(() => member.node.status().role === "leader");
    expect(member.node.status()).toMatchObject({
      currentTerm: 9,
      configuration: { ...emptyConfiguration, voters: [1] },
    });
    expect([1, 2, 3, 5].map((at) => member.machine.get(`key ${at}`))).toEqual([
      "key 1",
      "key 2",
      "key 3",
      "key 5",
    ]);
    await group.close();
  });

  // Each log has entries 1 to `last` in term 3 and is compacted up to `compacted`. The cases list
  // the snapshot and the entries that make up the recovered state.
  it.each([
    [
      "the log when no snapshot is ahead of it",
      { last: 8 },
      [snapshotAt(6, 3)],
      { lastIndex: 8, lastTerm: 3 },
      "6",
      [7, 8],
      9,
    ],
    [
      "a snapshot beyond the log",
      { last: 3 },
      [snapshotAt(2, 3), snapshotAt(6, 5)],
      { lastIndex: 6, lastTerm: 5 },
      "6",
      [],
      7,
    ],
    [
      "a snapshot that supersedes the end of the log",
      { last: 8 },
      [snapshotAt(6, 5)],
      { lastIndex: 6, lastTerm: 5 },
      "6",
      [],
      7,
    ],
    [
      "the log when the snapshot is from an abandoned history",
      { last: 8 },
      [snapshotAt(9, 2)],
      { lastIndex: 8, lastTerm: 3 },
      null,
      [7, 8],
      9,
    ],
    [
      "a snapshot from before a gap",
      { last: 8, compacted: 6 },
      [snapshotAt(4, 3)],
      { lastIndex: 4, lastTerm: 3 },
      "4",
      [],
      7,
    ],
  ])(
    "recovers from %s",
    async (_what, {
      last,
      compacted = 0,
    }: { last: number; compacted?: number }, all, found, from, keys, bootstrapIndex) => {
      const storage = createMemoryLogStorage();
      const hardState: HardState = { currentTerm: 3, votedFor: 1, commitIndex: last };
      await storage.append(0, hardState, commands(last, 3));
      await storage.compact(0, compacted);
      const disk = { storage, snapshots: await createSnapshots(...all) };
      const inspection = await inspectGroup(disk);
      expect(inspection).toMatchObject({ ...found, commitIndex: Math.max(last, Number(from)) });
      expect(await storage.load(0)).toMatchObject({
        hardState,
        compactedIndex: compacted,
        lastIndex: last,
      });
      expect(await recoverGroup(disk, 1, inspection)).toBe(bootstrapIndex);
      const group = new Group({});
      const member = await group.start(1, {}, () => disk);
      await group.until(() => member.node.status().role === "leader");
      expect(member.machine.get("snapshot")).toBe(from);
      expect([7, 8].filter((at) => member.machine.get(`key ${at}`) !== null)).toEqual(keys);
      // The new term must be high enough that no leftover snapshot matches the new history.
      expect(member.node.status().currentTerm).toBeGreaterThan(
        Math.max(...all.map(({ term }) => term)) + 1,
      );
      await group.close();
    },
  );

  it("rejects unusable storage and a corrupt snapshot", async () => {
    const storage = createMemoryLogStorage();
    const rejection = (message: RegExp) => ({
      code: "OCTOPII_RAFT_STORAGE_INCONSISTENT",
      outcome: "failed",
      message: expect.stringMatching(message),
    });
    await expect(inspectGroup({ storage })).rejects.toMatchObject(
      rejection(/^The log is empty, .+ Use another survivor/),
    );
    const snapshots = await createSnapshots(snapshotAt(2, 3), snapshotAt(4, 3));
    await storage.append(0, { currentTerm: 3, votedFor: 0, commitIndex: 8 }, commands(8, 3));
    snapshots.corrupt(0, 4);
    await expect(inspectGroup({ storage, snapshots })).rejects.toMatchObject(
      rejection(/at index 4 .+ is corrupt\. .+ move that snapshot/),
    );
    await storage.compact(0, 3);
    await expect(inspectGroup({ storage })).rejects.toThrow("provide the snapshots dependency");
    await expect(
      inspectGroup({ storage, snapshots: createMemorySnapshotStorage() }),
    ).rejects.toMatchObject(
      rejection(/starts after entry 3, but no snapshot .+ Use another survivor/),
    );
  });
});

it("rejects the inspection of another storage, which would truncate the log", async () => {
  const group = await Group.open();
  const leader = await group.elect();
  group.hub.isolate(3);
  await group.write(leader, 5);
  await group.close();
  const before = await leader.log.load(0);
  await expect(
    recoverGroup({ storage: leader.log }, 1, await inspectGroup({ storage: group.member(3).log })),
  ).rejects.toThrow(/run inspectGroup\(\) again/);
  expect(await leader.log.load(0)).toEqual(before);
});
