import assert from "node:assert/strict";
import type { CaseTable } from "../case.js";
import { hardStateOf, sampleEntries } from "../samples.js";
import type { LogBench, LogLab } from "./lab.js";
import { append } from "./model.js";

/** Returns the outcome of an append, which may throw, reject or complete synchronously. */
async function outcomeOf(bench: LogBench, from: number): Promise<"acknowledged" | "rejected"> {
  try {
    await bench.append(sampleEntries(from, from, 2));
    return "acknowledged";
  } catch {
    return "rejected";
  }
}

async function finalFailure(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const before = [append(sampleEntries(1, 5, 1), hardStateOf(1, 1, 3))];
  await bench.perform(before);
  assert.ok(
    bench.fixture.failWrites !== undefined,
    "options.faults includes failWrites, but the fixture does not implement it",
  );
  bench.fixture.failWrites();
  assert.equal(await outcomeOf(bench, 6), "rejected", "a failed write must not be acknowledged");
  for (let again = 0; again < 3; again++) {
    assert.equal(
      await outcomeOf(bench, 7),
      "rejected",
      "no write may be acknowledged after a failure until the storage is reopened",
    );
  }
  await bench.crash();
  const stored = await bench.expectPrefix(
    [...before, append(sampleEntries(6, 6, 2))],
    before.length,
  );
  assert.equal(
    await outcomeOf(bench, stored === before.length ? 6 : 7),
    "acknowledged",
    "writes must succeed after reopening",
  );
}

async function failureAmongWrites(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const before = [append(sampleEntries(1, 5, 1))];
  await bench.perform(before);
  const during = [
    append(sampleEntries(6, 6, 1)),
    append(sampleEntries(6, 8, 2)),
    append(sampleEntries(9, 9, 2)),
  ];
  const { acknowledged, all } = bench.begin(during);
  assert.ok(
    bench.fixture.failWrites !== undefined,
    "options.faults includes failWrites, but the fixture does not implement it",
  );
  bench.fixture.failWrites();
  await all.catch(() => undefined);
  assert.equal(await outcomeOf(bench, 6), "rejected");
  assert.deepEqual(
    [...acknowledged].sort(),
    [...Array(acknowledged.size).keys()],
    "the acknowledged writes must be a prefix of all writes",
  );
  await bench.crash();
  await bench.expectPrefix([...before, ...during], before.length + acknowledged.size);
}

async function damaged(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  await bench.perform([
    append(sampleEntries(1, 40, 1), hardStateOf(1, 1, 20)),
    append(sampleEntries(41, 80, 1)),
  ]);
  assert.ok(
    bench.fixture.corrupt !== undefined,
    "options.faults includes corrupt, but the fixture does not implement it",
  );
  await bench.fixture.corrupt();
  const opened = async (): Promise<unknown> => {
    await bench.crash();
    return bench.storage.load(0);
  };
  await assert.rejects(
    opened(),
    (error: unknown) => !(error instanceof assert.AssertionError),
    "load must not silently omit acknowledged records",
  );
}

/** Write failures. */
export const failWritesCases: CaseTable<LogLab> = {
  "rejects all writes after a failed one": finalFailure,
  "does not acknowledge writes queued behind a failed one": failureAmongWrites,
};

/** Corruption. */
export const damageCases: CaseTable<LogLab> = {
  "rejects load rather than omit acknowledged records": damaged,
};
