import assert from "node:assert/strict";
import type { CaseTable } from "../case.ts";
import { sampleEntries, sampleHardState, sampleSnapshot, sizedEntries } from "../samples.ts";
import type { LogUnderTest } from "./harness.ts";
import { append, install, type StorageOperation } from "./model.ts";

/** Writes the same indexes three times, truncating the log in between. */
const overwrites: readonly StorageOperation[] = [
  append(sampleEntries(1, 6, 1), sampleHardState(1, 1, 0)),
  append(sampleEntries(7, 8, 1)),
  append(sampleEntries(3, 9, 2), sampleHardState(2, 3, 2)),
  append([], sampleHardState(3, 0, 2)),
  append(sampleEntries(3, 3, 3)),
  append(sampleEntries(4, 7, 3), sampleHardState(3, 2, 3)),
];

const installs: readonly StorageOperation[] = [
  append(sampleEntries(1, 6, 1), sampleHardState(1, 1, 0)),
  install(sampleSnapshot(20, 2), sampleHardState(2, 1, 20)),
  append(sampleEntries(21, 24, 2)),
  append(sampleEntries(23, 23, 3), sampleHardState(3, 1, 21)),
  install(sampleSnapshot(31, 3)),
  append(sampleEntries(32, 33, 3)),
];

/** Overlapping calls, and crashes during them. */
export const orderCases: CaseTable<LogUnderTest> = {
  async "applies and resolves overlapping calls in order"(subject: LogUnderTest): Promise<void> {
    for (const operations of [overwrites, installs]) {
      await subject.reset();
      const { resolved, all } = subject.begin(operations);
      await all;
      assert.deepEqual(
        resolved,
        [...operations.keys()],
        "calls must resolve in the order in which they were made",
      );
      await subject.expectDurable(operations);
    }
  },

  "keeps many appends atomic and ordered in a crash": (subject: LogUnderTest): Promise<void> =>
    subject.crashDuring([], overwrites),

  "keeps the entries and hard state of an overwrite atomic in a crash": (
    subject: LogUnderTest,
  ): Promise<void> =>
    subject.crashDuring(
      [append(sampleEntries(1, 30, 1), sampleHardState(1, 1, 3))],
      [append(sampleEntries(5, 25, 2), sampleHardState(2, 2, 4))],
    ),

  "keeps an append of thousands of entries atomic in a crash": (
    subject: LogUnderTest,
  ): Promise<void> =>
    subject.crashDuring(
      [append(sizedEntries(20, 1, 300), sampleHardState(1, 1, 3))],
      [append(sizedEntries(20, 100, 2_100, 2), sampleHardState(2, 2, 4))],
    ),

  "keeps a one-megabyte append atomic in a crash": (subject: LogUnderTest): Promise<void> =>
    subject.crashDuring(
      [append(sizedEntries(8_192, 1, 8), sampleHardState(1, 1, 3))],
      [append(sizedEntries(8_192, 5, 130, 2), sampleHardState(2, 2, 4))],
    ),

  "keeps an install atomic in a crash": (subject: LogUnderTest): Promise<void> =>
    subject.crashDuring(
      [
        append(sampleEntries(1, 9, 1), sampleHardState(1, 1, 4)),
        append([], sampleHardState(2, 0, 4)),
      ],
      [install(sampleSnapshot(8, 2), sampleHardState(2, 0, 8))],
    ),

  "keeps appends and installs ordered in a crash": (subject: LogUnderTest): Promise<void> =>
    subject.crashDuring(installs.slice(0, 1), installs.slice(1)),

  async "keeps the interleaved writes of two groups ordered in a crash"(
    subject: LogUnderTest,
  ): Promise<void> {
    await subject.reset([1, 2]);
    for await (const steps of subject.crashPoints()) {
      const first = subject.begin(overwrites, 1);
      const second = subject.begin(installs, 2);
      for (let step = 0; step < steps; step++) await subject.step();
      const least = [first.acknowledged.size, second.acknowledged.size] as const;
      await subject.crash();
      await subject.expectPrefix(overwrites, least[0], 1);
      await subject.expectPrefix(installs, least[1], 2);
    }
  },
};
