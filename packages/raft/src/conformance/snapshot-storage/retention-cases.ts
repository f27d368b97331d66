import assert from "node:assert/strict";
import { assertFault, type CaseTable, notAssertion } from "../case.ts";
import { assertBytes, collect, type SnapshotsUnderTest, sampleData } from "./harness.ts";

// The first argument of a storage method is the Raft group. Cases with a single group use 0.

/** Runs `what` in the middle of reading a snapshot, and checks the data read. */
async function readAround(
  subject: SnapshotsUnderTest,
  index: number,
  what: () => Promise<void>,
  data: Uint8Array,
): Promise<void> {
  const iterator = subject.storage.read(0, index)[Symbol.asyncIterator]();
  const first = await iterator.next();
  const begun = first.done === true ? [] : [new Uint8Array(first.value)];
  await what();
  assertBytes(await collect(iterator, begun), data, `snapshot ${index}, read concurrently`);
}

/** Listing, replacing, removing and reading snapshots. */
export const retentionCases: CaseTable<SnapshotsUnderTest> = {
  async "lists snapshots in ascending order regardless of write order"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    for (const index of [50, 4, 1_000, 7]) await subject.store(index);
    assert.deepEqual(await subject.list(), [4, 7, 50, 1_000]);
    for (const index of [50, 4, 1_000, 7]) await subject.expectData(index);
  },

  async "isolates groups from each other"(subject: SnapshotsUnderTest): Promise<void> {
    await subject.store(5, sampleData(5, 1), 1);
    // Truncated to 32 bits, this group would be group 0.
    await subject.store(5, sampleData(5, 2), 2 ** 32);
    await subject.store(6, sampleData(6, 1), 1);
    await subject.storage.removeBelow(1, 6);
    assert.deepEqual(
      [await subject.list(0), await subject.list(1), await subject.list(2 ** 32)],
      [[], [6], [5]],
    );
    await subject.expectNone(5, 1);
    await subject.expectData(6, sampleData(6, 1), 1);
    await subject.expectData(5, sampleData(5, 2), 2 ** 32);
    await subject.crash();
    // A removed snapshot may reappear after a crash.
    assert.deepEqual(
      [await subject.list(0), (await subject.list(1)).includes(6), await subject.list(2 ** 32)],
      [[], true, [5]],
    );
    await subject.expectData(6, sampleData(6, 1), 1);
    await subject.expectData(5, sampleData(5, 2), 2 ** 32);
  },

  async "replaces a snapshot with the same index only on commit"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    await subject.store(5, sampleData(5, 1));
    const given = await subject.write(5, sampleData(5, 2));
    await given.abort();
    await subject.expectData(5, sampleData(5, 1));
    const writer = await subject.write(5, sampleData(5, 3));
    await subject.expectData(5, sampleData(5, 1));
    await writer.commit();
    for (let time = 0; time < 2; time++) {
      await subject.expectData(5, sampleData(5, 3));
      assert.deepEqual(await subject.list(), [5]);
      await subject.crash();
    }
  },

  async "keeps the old or the new snapshot in a crash during replacement"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    for await (const steps of subject.crashPoints()) {
      await subject.store(5, sampleData(5, 1));
      const writer = await subject.write(5, sampleData(5, 2));
      writer.commit().catch(() => undefined);
      for (let step = 0; step < steps; step++) await subject.step();
      await subject.crash();
      assert.deepEqual(
        await subject.list(),
        [5],
        "either the old or the new snapshot must survive",
      );
      const [first] = await subject.read(5);
      await subject.expectData(
        5,
        first === sampleData(5, 1)[0] ? sampleData(5, 1) : sampleData(5, 2),
      );
    }
  },

  async "removes the snapshots below an index"(subject: SnapshotsUnderTest): Promise<void> {
    for (const index of [3, 5, 8]) await subject.store(index);
    await subject.storage.removeBelow(0, 3);
    assert.deepEqual(
      await subject.list(),
      [3, 5, 8],
      "only snapshots below the index may be removed",
    );
    await subject.storage.removeBelow(0, 6);
    assert.deepEqual(await subject.list(), [8]);
    await subject.expectNone(3);
    await subject.expectNone(5);
    await subject.expectData(8);
    await subject.crash();
    assert.ok((await subject.list()).includes(8));
    await subject.expectData(8);
  },

  async "keeps a removed snapshot readable to the end"(subject: SnapshotsUnderTest): Promise<void> {
    for (const index of [3, 8]) await subject.store(index);
    await readAround(subject, 3, () => subject.storage.removeBelow(0, 8), sampleData(3));
    await subject.expectNone(3);
    assert.deepEqual(await subject.list(), [8]);
  },

  async "keeps a replaced snapshot readable to the end"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    await subject.store(3, sampleData(3, 1));
    await readAround(subject, 3, () => subject.store(3, sampleData(3, 2)), sampleData(3, 1));
    await subject.expectData(3, sampleData(3, 2));
  },

  async "supports concurrent readers"(subject: SnapshotsUnderTest): Promise<void> {
    for (const index of [3, 8]) await subject.store(index);
    const others = async (): Promise<void> => {
      await Promise.all([3, 8, 3, 8].map((index) => subject.expectData(index)));
    };
    await readAround(subject, 3, others, sampleData(3));
  },

  async "lets a reader stop early"(subject: SnapshotsUnderTest): Promise<void> {
    for (const index of [3, 8]) await subject.store(index);
    for await (const chunk of subject.storage.read(0, 3)) {
      assert.ok(chunk.length > 0);
      break;
    }
    // An iterator that is never started must hold no resources.
    subject.storage.read(0, 3);
    await subject.storage.removeBelow(0, 8);
    await subject.expectNone(3);
    await subject.store(3);
    await subject.expectData(3);
  },

  async "supports concurrent writers"(subject: SnapshotsUnderTest): Promise<void> {
    const [first, second] = [await subject.write(5), await subject.write(6)];
    await subject.store(5, sampleData(5, 9), 7);
    await second.commit();
    await subject.storage.removeBelow(0, 6);
    await subject.expectData(6);
    await first.commit();
    await subject.expectData(5);
    await subject.expectData(5, sampleData(5, 9), 7);
    assert.deepEqual(await subject.list(), [5, 6]);
  },
};

/** Corruption. */
export const corruptionCases: CaseTable<SnapshotsUnderTest> = {
  async "verifies data while reading"(subject: SnapshotsUnderTest): Promise<void> {
    await subject.store(5);
    assertFault(subject.fixture.corrupt, "corrupt");
    await subject.fixture.corrupt(0, 5);
    await assert.rejects(subject.read(5), notAssertion, "reading corrupt data must fail");
  },
};
