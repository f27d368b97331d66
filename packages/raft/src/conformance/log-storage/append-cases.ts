import assert from "node:assert/strict";
import type { Entry } from "../../types.js";
import type { CaseTable } from "../case.js";
import { entriesOf, hardStateOf, sampleBytes, sampleEntries } from "../samples.js";
import type { LogLab } from "./lab.js";
import { append, assertEntries, modelContents, modelOf } from "./model.js";

async function empty(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const { hardState, compactedIndex, lastIndex, terms } = await bench.storage.load(0);
  assert.deepEqual(
    { hardState, compactedIndex, lastIndex },
    { hardState: null, compactedIndex: 0, lastIndex: 0 },
  );
  assert.deepEqual(
    terms.map((run) => ({ ...run })),
    [{ firstIndex: 0, term: 0 }],
  );
}

async function kept(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const operations = [
    append(sampleEntries(1, 12, 1), hardStateOf(1, 2, 0)),
    append(sampleEntries(13, 40, 3), hardStateOf(3, 1, 12)),
  ];
  await bench.perform(operations);
  await bench.expect(operations);
  await bench.crash();
  await bench.expect(operations);
}

async function keptOneByOne(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const operations = Array.from({ length: 8 }, (_, at) =>
    append(sampleEntries(at + 1, at + 1, at + 1), hardStateOf(at + 1, 1, at)),
  );
  for (const [at, operation] of operations.entries()) {
    await bench.perform([operation]);
    await bench.crash();
    await bench.expect(operations.slice(0, at + 1));
  }
}

async function hardStateAlone(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const operations = [
    append([], hardStateOf(4, 3, 0)),
    append(sampleEntries(1, 3, 4)),
    // The commit of a membership change must be durable before it takes effect, even if term and
    // vote are unchanged.
    append([], hardStateOf(4, 3, 2)),
    append([], hardStateOf(4, 3, 3)),
    append([], hardStateOf(2 ** 50, 2 ** 51, 3)),
    append([], { ...hardStateOf(2 ** 50, 0, 3), nonVotingUntilIndex: Number.MAX_SAFE_INTEGER }),
  ];
  for (const [at, operation] of operations.entries()) {
    await bench.perform([operation]);
    await bench.crash();
    await bench.expect(operations.slice(0, at + 1));
  }
}

async function largeNumbers(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const high = 2 ** 52;
  const snapshot = {
    index: high,
    term: high,
    configuration: {
      voters: [high],
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    },
  };
  await bench.storage.install(0, hardStateOf(high, high, high), snapshot);
  await bench.append(entriesOf(3, high + 1, high + 2, high + 1));
  await bench.crash();
  const contents = await bench.contents();
  assert.deepEqual(contents.hardState, hardStateOf(high, high, high));
  assert.deepEqual(
    [contents.compactedIndex, contents.lastIndex, ...contents.terms],
    [high, high + 2, high, high + 1, high + 1],
  );
}

async function largeData(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const entries: Entry[] = [
    { index: 1, term: 1, kind: "command", data: sampleBytes(300_000, 5) },
    ...entriesOf(0, 2, 2),
  ];
  await bench.append(entries);
  await bench.crash();
  assertEntries(await bench.readAll(1, 2), entries);
}

async function replaced(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const operations = [
    append(sampleEntries(1, 10, 1)),
    append(sampleEntries(6, 7, 2)),
    append(sampleEntries(8, 9, 3)),
    append(sampleEntries(2, 2, 4), hardStateOf(4, 1, 1)),
    append(sampleEntries(1, 1, 5)),
  ];
  for (const [at, operation] of operations.entries()) {
    await bench.perform([operation]);
    await bench.expect(operations.slice(0, at + 1));
    await bench.crash();
    await bench.expect(operations.slice(0, at + 1));
  }
}

async function replacedByEqual(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const operations = [append(sampleEntries(1, 9, 2)), append(sampleEntries(4, 6, 2))];
  await bench.perform(operations);
  await bench.crash();
  await bench.expect(operations);
}

async function groups(lab: LogLab): Promise<void> {
  const [first, second, third] = [
    [append(sampleEntries(1, 5, 1), hardStateOf(1, 1, 0))],
    [append(sampleEntries(1, 9, 2), hardStateOf(2, 2, 4)), append(sampleEntries(3, 4, 3))],
    [append(sampleEntries(1, 2, 7), hardStateOf(7, 3, 1))],
  ] as const;
  // Truncated to 32 or 48 bits, this would be group 7.
  const far = 2 ** 52 + 7;
  const bench = await lab.open([0, 1, 7, far]);
  await Promise.all([bench.perform(first, 0), bench.perform(second, 7), bench.perform(third, far)]);
  await bench.storage.compact(7, 2);
  await bench.crash();
  await bench.expect(first, 0);
  await bench.expect(third, far);
  assert.equal((await bench.contents(7)).lastIndex, 4);
  await bench.expect([], 1);
}

async function reopened(lab: LogLab): Promise<void> {
  const bench = await lab.open();
  const first = append(sampleEntries(1, 5, 1));
  await bench.perform([first]);
  const before = await bench.contents();
  assert.deepEqual(await bench.contents(), before, "load changes nothing");
  for (let time = 0; time < 3; time++) await bench.crash();
  assert.deepEqual(await bench.contents(), modelContents(modelOf([first])));
}

/** Appends and their durability. */
export const appendCases: CaseTable<LogLab> = {
  "starts empty": empty,
  "keeps acknowledged writes after a crash": kept,
  "keeps each acknowledged write when crashing after every append": keptOneByOne,
  "stores a hard state alone, and keeps it when only entries are appended": hardStateAlone,
  "supports large terms and indexes": largeNumbers,
  "supports large and empty data": largeData,
  "replaces everything from the first appended index on": replaced,
  "truncates later entries even if the appended ones are identical": replacedByEqual,
  "isolates groups from each other": groups,
  "changes nothing on repeated crashes and loads": reopened,
};
