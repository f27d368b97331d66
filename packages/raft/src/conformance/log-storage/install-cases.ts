import assert from "node:assert/strict";
import type { CaseTable } from "../case.ts";
import { sampleEntries, sampleHardState, sampleSnapshot, sizedEntries } from "../samples.ts";
import type { LogUnderTest } from "./harness.ts";
import { append, assertEntries, buildModel, install, type StorageOperation } from "./model.ts";

// The first argument of a storage method is the Raft group. Cases with a single group use 0.

/** Checks that a crash during compaction leaves the log compacted up to `index` at most. */
async function expectCompactedAtMost(
  subject: LogUnderTest,
  operations: readonly StorageOperation[],
  index: number,
  steps: number,
): Promise<void> {
  await subject.perform(operations);
  subject.storage.compact(0, index).catch(() => undefined);
  for (let step = 0; step < steps; step++) await subject.step();
  await subject.crash();
  const found = await subject.contents();
  const model = buildModel(operations);
  assert.ok(
    found.compactedIndex >= model.compactedIndex && found.compactedIndex <= index,
    `compacted to ${found.compactedIndex}`,
  );
  model.compact(found.compactedIndex);
  assert.deepEqual(
    [found.lastIndex, found.terms.length],
    [model.lastIndex, model.lastIndex - found.compactedIndex + 1],
  );
  assert.equal(
    found.terms[0],
    model.terms[0]?.term,
    "the term of the compacted index must be kept",
  );
  assert.deepEqual(found.hardState, model.hardState);
  const left = model.read(found.compactedIndex + 1, model.lastIndex, Number.POSITIVE_INFINITY);
  assertEntries(await subject.readAll(found.compactedIndex + 1, found.lastIndex), left);
}

/** Reading, compaction and snapshot installation. */
export const installCases: CaseTable<LogUnderTest> = {
  async "reads appended entries oldest first"(subject: LogUnderTest): Promise<void> {
    await subject.append(sampleEntries(1, 30, 2));
    assertEntries(await subject.readAll(1, 30), sampleEntries(1, 30, 2));
    assertEntries(await subject.readAll(7, 7), sampleEntries(7, 7, 2));
    assertEntries(await subject.readAll(11, 19), sampleEntries(11, 19, 2));
  },

  async "reads at least one entry, within about maxBytes and not beyond `to`"(
    subject: LogUnderTest,
  ): Promise<void> {
    await subject.append(sizedEntries(100, 1, 50));
    for (const maxBytes of [1, 99, 100, 101, 250, 1_000, 4_999]) {
      const read = await subject.storage.read(0, 4, 50, maxBytes);
      assert.ok(read.length >= 1, "read must return at least one entry, however small maxBytes is");
      assert.ok(
        (read.length - 1) * 100 <= maxBytes,
        `${read.length} entries of 100 bytes are more than about ${maxBytes} bytes`,
      );
      assertEntries(read, sizedEntries(100, 4, 3 + read.length));
    }
    const whole = await subject.readAll(1, 50);
    assert.equal(whole.length, 50);
    const two = await subject.storage.read(0, 8, 9, 1_000_000);
    assert.ok(
      two.length >= 1 && two.every(({ index }) => index <= 9),
      "read must not return entries beyond `to`",
    );
  },

  async "compacts up to an index and keeps its term"(subject: LogUnderTest): Promise<void> {
    await subject.append(sampleEntries(1, 10, 1), sampleHardState(1, 1, 9));
    await subject.append(sampleEntries(11, 20, 4));
    for (const index of [3, 10, 11, 20]) {
      await subject.storage.compact(0, index);
      assert.deepEqual(
        await subject.storage.read(0, index, 20, 1_000),
        [],
        "read must not return compacted entries",
      );
      assertEntries(
        await subject.readAll(index + 1, 20),
        [...sampleEntries(1, 10, 1), ...sampleEntries(11, 20, 4)].slice(index),
      );
      const { compactedIndex, lastIndex, terms, hardState } = await subject.contents();
      assert.deepEqual(
        { compactedIndex, lastIndex, hardState },
        { compactedIndex: index, lastIndex: 20, hardState: sampleHardState(1, 1, 9) },
      );
      assert.equal(terms[0], index <= 10 ? 1 : 4, "the term of the compacted index must be kept");
    }
    await subject.append(sampleEntries(21, 22, 4));
    assertEntries(await subject.readAll(21, 22), sampleEntries(21, 22, 4));
  },

  async "ignores a repeated compaction"(subject: LogUnderTest): Promise<void> {
    await subject.append(sampleEntries(1, 10, 1));
    await subject.storage.compact(0, 6);
    await subject.storage.compact(0, 6);
    assert.equal((await subject.contents()).compactedIndex, 6);
    assertEntries(await subject.readAll(7, 10), sampleEntries(7, 10, 1));
  },

  async "loses at most the compaction in a crash during compact"(
    subject: LogUnderTest,
  ): Promise<void> {
    const operations = [
      append(sampleEntries(1, 10, 1), sampleHardState(1, 1, 9)),
      append(sampleEntries(11, 20, 4)),
    ];
    for (const index of [4, 10, 11, 20]) {
      for await (const steps of subject.crashPoints())
        await expectCompactedAtMost(subject, operations, index, steps);
    }
  },

  async "compacts while appends are in flight"(subject: LogUnderTest): Promise<void> {
    const before = [append(sampleEntries(1, 10, 1), sampleHardState(1, 1, 8))];
    await subject.perform(before);
    const during = [
      append(sampleEntries(11, 12, 1)),
      append(sampleEntries(11, 15, 2), sampleHardState(2, 1, 8)),
      append(sampleEntries(16, 17, 2)),
    ];
    const { all } = subject.begin(during);
    await Promise.all([all, subject.storage.compact(0, 8)]);
    assert.equal((await subject.contents()).compactedIndex, 8);
    await subject.crash();
    const { compactedIndex, lastIndex, hardState } = await subject.contents();
    // A crash may undo the compaction, which need not be durable.
    assert.ok(compactedIndex === 0 || compactedIndex === 8);
    assert.deepEqual(
      { lastIndex, hardState },
      { lastIndex: 17, hardState: sampleHardState(2, 1, 8) },
    );
    assertEntries(await subject.readAll(9, 17), [
      ...sampleEntries(9, 10, 1),
      ...sampleEntries(11, 17, 2),
    ]);
  },

  async "discards all entries on install and continues after the snapshot"(
    subject: LogUnderTest,
  ): Promise<void> {
    const histories: readonly (readonly StorageOperation[])[] = [
      [install(sampleSnapshot(5, 2), sampleHardState(2, 1, 5))],
      [
        append(sampleEntries(1, 9, 1), sampleHardState(1, 1, 2)),
        install(sampleSnapshot(40, 3), sampleHardState(3, 0, 40)),
      ],
      // A snapshot below the last entry also discards the entries after it.
      [append(sampleEntries(1, 9, 1), sampleHardState(1, 1, 2)), install(sampleSnapshot(5, 2))],
      [append(sampleEntries(1, 9, 1)), install(sampleSnapshot(9, 1))],
      [
        install(sampleSnapshot(7, 1)),
        install(sampleSnapshot(8, 6)),
        append(sampleEntries(9, 11, 6)),
        append(sampleEntries(10, 10, 7)),
      ],
    ];
    for (const operations of histories) {
      await subject.reset();
      for (const [at, operation] of operations.entries()) {
        await subject.perform([operation]);
        await subject.expect(operations.slice(0, at + 1));
        if (operation.type === "install")
          assert.deepEqual(
            await subject.storage.read(0, operation.snapshot.index, operation.snapshot.index, 1),
            [],
          );
        await subject.crash();
        await subject.expect(operations.slice(0, at + 1));
      }
    }
  },

  async "compacts a log that starts with a snapshot"(subject: LogUnderTest): Promise<void> {
    await subject.perform([
      append(sampleEntries(1, 9, 1)),
      install(sampleSnapshot(20, 2)),
      append(sampleEntries(21, 30, 3)),
    ]);
    await subject.storage.compact(0, 25);
    const { compactedIndex, lastIndex, terms } = await subject.contents();
    assert.deepEqual([compactedIndex, lastIndex, terms[0]], [25, 30, 3]);
  },
};
