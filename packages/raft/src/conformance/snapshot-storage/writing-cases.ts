import assert from "node:assert/strict";
import { type CaseTable, notAssertion } from "../case.ts";
import { sampleBytes, sampleSnapshot } from "../samples.ts";
import { type SnapshotsUnderTest, sampleData } from "./harness.ts";

// The first argument of a storage method is the Raft group. Cases with a single group use 0.

/** Writing, committing and aborting snapshots. */
export const writingCases: CaseTable<SnapshotsUnderTest> = {
  async "starts empty"(subject: SnapshotsUnderTest): Promise<void> {
    assert.deepEqual(await subject.list(), []);
    await subject.expectNone(1);
    await subject.storage.removeBelow(0, 100);
  },

  async "keeps a committed snapshot after a crash"(subject: SnapshotsUnderTest): Promise<void> {
    await subject.store(10);
    await subject.crash();
    await subject.expectData(10);
    assert.deepEqual(await subject.list(), [10]);
    await subject.expectData(10);
  },

  async "lists metadata unchanged, oldest first"(subject: SnapshotsUnderTest): Promise<void> {
    const snapshots = [
      sampleSnapshot(4, 2),
      sampleSnapshot(5, 3),
      sampleSnapshot(2 ** 52, 2 ** 50),
    ];
    for (const snapshot of snapshots) {
      const writer = await subject.storage.create(0, snapshot);
      await writer.write(Uint8Array.of(1));
      await writer.commit();
    }
    // Check before and after a crash.
    for (let time = 0; time < 2; time++) {
      const listed = (await subject.storage.list(0)).map(({ index, term, configuration }) => ({
        index,
        term,
        configuration: { ...configuration },
      }));
      assert.deepEqual(listed, snapshots);
      await subject.crash();
    }
  },

  async "accepts chunks of any size, including empty ones"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    const data = sampleData(9);
    for (const [at, chunkBytes] of [1, 7, 1_024, data.length, 10_000].entries()) {
      const empty = await subject.write(at + 100, new Uint8Array(0));
      for (const chunk of [new Uint8Array(0), data, new Uint8Array(0)]) await empty.write(chunk);
      await empty.commit();
      await subject.expectData(at + 100, data);
      const writer = await subject.write(at + 1, data, 0, chunkBytes);
      await writer.commit();
      await subject.expectData(at + 1, data);
    }
  },

  async "lets the caller reuse a chunk after write resolves"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    const data = sampleData(4);
    // Use a Buffer, as files and sockets do, because its `slice` does not copy.
    const buffer = Buffer.alloc(500);
    const writer = await subject.storage.create(0, sampleSnapshot(4, 1));
    for (let at = 0; at < data.length; at += buffer.length) {
      const piece = data.subarray(at, at + buffer.length);
      buffer.set(piece);
      await writer.write(buffer.subarray(0, piece.length));
      buffer.fill(0xee);
    }
    await writer.commit();
    await subject.expectData(4, data);
  },

  async "hides a snapshot until it is committed"(subject: SnapshotsUnderTest): Promise<void> {
    await subject.store(3);
    const writer = await subject.write(8);
    await subject.expectNone(8);
    assert.deepEqual(await subject.list(), [3]);
    await writer.commit();
    await subject.expectData(8);
    assert.deepEqual(await subject.list(), [3, 8]);
  },

  async "discards a snapshot that a crash left unfinished"(
    subject: SnapshotsUnderTest,
  ): Promise<void> {
    await subject.store(3);
    const writer = await subject.write(8);
    await writer.write(sampleBytes(100_000, 1));
    await subject.crash();
    assert.deepEqual(await subject.list(), [3]);
    await subject.expectNone(8);
    await subject.store(8);
    await subject.expectData(8);
  },

  async "discards an aborted snapshot"(subject: SnapshotsUnderTest): Promise<void> {
    await subject.store(3);
    const untouched = await subject.storage.create(0, sampleSnapshot(7, 1));
    await untouched.abort();
    const writer = await subject.write(8);
    await writer.abort();
    await writer.abort();
    await subject.expectNone(7);
    await subject.expectNone(8);
    await assert.rejects(
      writer.commit(),
      notAssertion,
      "an aborted snapshot must not be committable",
    );
    await subject.expectNone(8);
    await subject.crash();
    assert.deepEqual(await subject.list(), [3]);
    await subject.store(8);
    await subject.expectData(8);
  },

  async "ignores abort after commit"(subject: SnapshotsUnderTest): Promise<void> {
    const writer = await subject.write(8);
    await writer.commit();
    await writer.abort();
    await subject.expectData(8);
    await subject.crash();
    assert.deepEqual(await subject.list(), [8]);
    await subject.expectData(8);
  },

  async "keeps commit atomic in a crash"(subject: SnapshotsUnderTest): Promise<void> {
    for await (const steps of subject.crashPoints()) {
      await subject.store(3);
      const writer = await subject.write(8);
      let isCommitted = false;
      writer.commit().then(
        () => {
          isCommitted = true;
        },
        () => undefined,
      );
      for (let step = 0; step < steps; step++) await subject.step();
      const acknowledged = isCommitted;
      await subject.crash();
      const listed = await subject.list();
      assert.deepEqual(
        listed,
        acknowledged || listed.includes(8) ? [3, 8] : [3],
        "a committed snapshot must survive a crash",
      );
      await subject.expectData(3);
      if (listed.includes(8)) await subject.expectData(8);
      else await subject.expectNone(8);
    }
  },
};

/** The smallest and the largest snapshot. */
export const createSizeCases = (largeBytes: number): CaseTable<SnapshotsUnderTest> => ({
  async "supports large and empty snapshots"(subject: SnapshotsUnderTest): Promise<void> {
    const large = sampleBytes(largeBytes, 3);
    await subject.store(1, new Uint8Array(0));
    const writer = await subject.write(2, large, 0, 100_000);
    await writer.commit();
    await subject.crash();
    await subject.expectData(1, new Uint8Array(0));
    await subject.expectData(2, large);
    assert.deepEqual(await subject.list(), [1, 2]);
  },
});
