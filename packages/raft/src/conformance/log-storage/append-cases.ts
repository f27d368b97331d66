import assert from "node:assert/strict";
import { emptyConfiguration } from "../../configuration/index.ts";
import type { Entry } from "../../types.ts";
import type { CaseTable } from "../case.ts";
import { sampleBytes, sampleEntries, sampleHardState, sizedEntries } from "../samples.ts";
import type { LogUnderTest } from "./harness.ts";
import { append, assertEntries } from "./model.ts";

// The first argument of a storage method is the Raft group. Cases with a single group use 0.

/** Appends and their durability. */
export const appendCases: CaseTable<LogUnderTest> = {
  async "starts empty"(subject: LogUnderTest): Promise<void> {
    const { hardState, compactedIndex, lastIndex, terms } = await subject.storage.load(0);
    assert.deepEqual(
      { hardState, compactedIndex, lastIndex },
      { hardState: null, compactedIndex: 0, lastIndex: 0 },
    );
    assert.deepEqual(
      terms.map((run) => ({ ...run })),
      [{ firstIndex: 0, term: 0 }],
    );
  },

  async "keeps acknowledged writes after a crash"(subject: LogUnderTest): Promise<void> {
    const operations = [
      append(sampleEntries(1, 12, 1), sampleHardState(1, 2, 0)),
      append(sampleEntries(13, 40, 3), sampleHardState(3, 1, 12)),
    ];
    await subject.perform(operations);
    await subject.expectDurable(operations);
  },

  async "keeps each acknowledged write when crashing after every append"(
    subject: LogUnderTest,
  ): Promise<void> {
    const operations = Array.from({ length: 8 }, (_, at) =>
      append(sampleEntries(at + 1, at + 1, at + 1), sampleHardState(at + 1, 1, at)),
    );
    await subject.crashAfterEach(operations);
  },

  async "stores a hard state alone, and keeps it when only entries are appended"(
    subject: LogUnderTest,
  ): Promise<void> {
    const operations = [
      append([], sampleHardState(4, 3, 0)),
      append(sampleEntries(1, 3, 4)),
      // The commit of a membership change must be durable before it takes effect, even if term and
      // vote are unchanged.
      append([], sampleHardState(4, 3, 2)),
      append([], sampleHardState(4, 3, 3)),
      append([], sampleHardState(2 ** 50, 2 ** 51, 3)),
      append([], {
        ...sampleHardState(2 ** 50, 0, 3),
        nonVotingUntilIndex: Number.MAX_SAFE_INTEGER,
      }),
    ];
    await subject.crashAfterEach(operations);
  },

  async "supports large terms and indexes"(subject: LogUnderTest): Promise<void> {
    const high = 2 ** 52;
    const snapshot = {
      index: high,
      term: high,
      configuration: { ...emptyConfiguration, voters: [high] },
    };
    await subject.storage.install(0, sampleHardState(high, high, high), snapshot);
    await subject.append(sizedEntries(3, high + 1, high + 2, high + 1));
    await subject.crash();
    const contents = await subject.contents();
    assert.deepEqual(contents.hardState, sampleHardState(high, high, high));
    assert.deepEqual(
      [contents.compactedIndex, contents.lastIndex, ...contents.terms],
      [high, high + 2, high, high + 1, high + 1],
    );
  },

  async "supports large and empty data"(subject: LogUnderTest): Promise<void> {
    const entries: Entry[] = [
      { index: 1, term: 1, kind: "command", data: sampleBytes(300_000, 5) },
      ...sizedEntries(0, 2, 2),
    ];
    await subject.append(entries);
    await subject.crash();
    assertEntries(await subject.readAll(1, 2), entries);
  },

  async "replaces everything from the first appended index on"(
    subject: LogUnderTest,
  ): Promise<void> {
    const operations = [
      append(sampleEntries(1, 10, 1)),
      append(sampleEntries(6, 7, 2)),
      append(sampleEntries(8, 9, 3)),
      append(sampleEntries(2, 2, 4), sampleHardState(4, 1, 1)),
      append(sampleEntries(1, 1, 5)),
    ];
    for (const [at, operation] of operations.entries()) {
      await subject.perform([operation]);
      await subject.expectDurable(operations.slice(0, at + 1));
    }
  },

  async "truncates later entries even if the appended ones are identical"(
    subject: LogUnderTest,
  ): Promise<void> {
    const operations = [append(sampleEntries(1, 9, 2)), append(sampleEntries(4, 6, 2))];
    await subject.perform(operations);
    await subject.crash();
    await subject.expect(operations);
  },

  async "isolates groups from each other"(subject: LogUnderTest): Promise<void> {
    const [first, second, third] = [
      [append(sampleEntries(1, 5, 1), sampleHardState(1, 1, 0))],
      [append(sampleEntries(1, 9, 2), sampleHardState(2, 2, 4)), append(sampleEntries(3, 4, 3))],
      [append(sampleEntries(1, 2, 7), sampleHardState(7, 3, 1))],
    ] as const;
    // Truncated to 32 or 48 bits, this would be group 7.
    const far = 2 ** 52 + 7;
    await subject.reset([0, 1, 7, far]);
    await Promise.all([
      subject.perform(first, 0),
      subject.perform(second, 7),
      subject.perform(third, far),
    ]);
    await subject.storage.compact(7, 2);
    await subject.crash();
    await subject.expect(first, 0);
    await subject.expect(third, far);
    assert.equal((await subject.contents(7)).lastIndex, 4);
    await subject.expect([], 1);
  },

  async "changes nothing on repeated crashes and loads"(subject: LogUnderTest): Promise<void> {
    const first = append(sampleEntries(1, 5, 1));
    await subject.perform([first]);
    const before = await subject.contents();
    assert.deepEqual(await subject.contents(), before, "load changes nothing");
    for (let time = 0; time < 3; time++) await subject.crash();
    await subject.expect([first]);
  },
};
