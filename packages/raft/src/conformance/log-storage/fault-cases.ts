import assert from "node:assert/strict";
import { assertFault, type CaseTable, notAssertion } from "../case.ts";
import { sampleEntries, sampleHardState } from "../samples.ts";
import type { LogUnderTest } from "./harness.ts";
import { append } from "./model.ts";

// The first argument of a storage method is the Raft group. Cases with a single group use 0.

/** Returns the outcome of an append, which may throw, reject or complete synchronously. */
async function tryAppend(
  subject: LogUnderTest,
  from: number,
): Promise<"acknowledged" | "rejected"> {
  try {
    await subject.append(sampleEntries(from, from, 2));
    return "acknowledged";
  } catch {
    return "rejected";
  }
}

/** Write failures. */
export const failWritesCases: CaseTable<LogUnderTest> = {
  async "rejects all writes after a failed one"(subject: LogUnderTest): Promise<void> {
    const before = [append(sampleEntries(1, 5, 1), sampleHardState(1, 1, 3))];
    await subject.perform(before);
    assertFault(subject.fixture.failWrites, "failWrites");
    subject.fixture.failWrites();
    assert.equal(
      await tryAppend(subject, 6),
      "rejected",
      "a failed write must not be acknowledged",
    );
    for (let again = 0; again < 3; again++) {
      assert.equal(
        await tryAppend(subject, 7),
        "rejected",
        "no write may be acknowledged after a failure until the storage is reopened",
      );
    }
    await subject.crash();
    const stored = await subject.expectPrefix(
      [...before, append(sampleEntries(6, 6, 2))],
      before.length,
    );
    assert.equal(
      await tryAppend(subject, stored === before.length ? 6 : 7),
      "acknowledged",
      "writes must succeed after reopening",
    );
  },

  async "does not acknowledge writes queued behind a failed one"(
    subject: LogUnderTest,
  ): Promise<void> {
    const before = [append(sampleEntries(1, 5, 1))];
    await subject.perform(before);
    const during = [
      append(sampleEntries(6, 6, 1)),
      append(sampleEntries(6, 8, 2)),
      append(sampleEntries(9, 9, 2)),
    ];
    const { acknowledged, all } = subject.begin(during);
    assertFault(subject.fixture.failWrites, "failWrites");
    subject.fixture.failWrites();
    await all.catch(() => undefined);
    assert.equal(await tryAppend(subject, 6), "rejected");
    assert.deepEqual(
      [...acknowledged].sort(),
      [...Array(acknowledged.size).keys()],
      "the acknowledged writes must be a prefix of all writes",
    );
    await subject.crash();
    await subject.expectPrefix([...before, ...during], before.length + acknowledged.size);
  },
};

/** Corruption. */
export const corruptionCases: CaseTable<LogUnderTest> = {
  async "rejects load rather than omit acknowledged records"(subject: LogUnderTest): Promise<void> {
    await subject.perform([
      append(sampleEntries(1, 40, 1), sampleHardState(1, 1, 20)),
      append(sampleEntries(41, 80, 1)),
    ]);
    assertFault(subject.fixture.corrupt, "corrupt");
    await subject.fixture.corrupt();
    const opened = async (): Promise<unknown> => {
      await subject.crash();
      return subject.storage.load(0);
    };
    await assert.rejects(
      opened(),
      notAssertion,
      "load must not silently omit acknowledged records",
    );
  },
};
