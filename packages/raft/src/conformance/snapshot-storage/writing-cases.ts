import assert from "node:assert/strict";
import type { CaseTable } from "../case.js";
import { sampleBytes, sampleSnapshot } from "../samples.js";
import { dataOf, notAssertion, type SnapshotLab } from "./lab.js";

async function empty(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  assert.deepEqual(await bench.list(), []);
  await bench.expectNone(1);
  await bench.storage.removeBelow(0, 100);
}

async function kept(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  await bench.store(10);
  await bench.crash();
  await bench.expectData(10);
  assert.deepEqual(await bench.list(), [10]);
  await bench.expectData(10);
}

async function metadata(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  const snapshots = [
    sampleSnapshot(4, 2),
    sampleSnapshot(5, 3),
    { ...sampleSnapshot(2 ** 52, 2 ** 50) },
  ];
  for (const snapshot of snapshots) {
    const writer = await bench.storage.create(0, snapshot);
    await writer.write(Uint8Array.of(1));
    await writer.commit();
  }
  for (let time = 0; time < 2; time++) {
    const listed = (await bench.storage.list(0)).map(({ index, term, configuration }) => ({
      index,
      term,
      configuration: { ...configuration },
    }));
    assert.deepEqual(listed, snapshots);
    await bench.crash();
  }
}

async function chunks(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  const data = dataOf(9);
  for (const [at, chunkBytes] of [1, 7, 1_024, data.length, 10_000].entries()) {
    const empty = await bench.write(at + 100, new Uint8Array(0));
    for (const chunk of [new Uint8Array(0), data, new Uint8Array(0)]) await empty.write(chunk);
    await empty.commit();
    await bench.expectData(at + 100, data);
    const writer = await bench.write(at + 1, data, 0, chunkBytes);
    await writer.commit();
    await bench.expectData(at + 1, data);
  }
}

async function sizes(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  const large = sampleBytes(lab.largeBytes, 3);
  await bench.store(1, new Uint8Array(0));
  const writer = await bench.write(2, large, 0, 100_000);
  await writer.commit();
  await bench.crash();
  await bench.expectData(1, new Uint8Array(0));
  await bench.expectData(2, large);
  assert.deepEqual(await bench.list(), [1, 2]);
}

async function reusedBuffer(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  const data = dataOf(4);
  // Use a Buffer, as files and sockets do, because its `slice` does not copy.
  const buffer = Buffer.alloc(500);
  const writer = await bench.storage.create(0, sampleSnapshot(4, 1));
  for (let at = 0; at < data.length; at += buffer.length) {
    const piece = data.subarray(at, at + buffer.length);
    buffer.set(piece);
    await writer.write(buffer.subarray(0, piece.length));
    buffer.fill(0xee);
  }
  await writer.commit();
  await bench.expectData(4, data);
}

async function invisible(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  await bench.store(3);
  const writer = await bench.write(8);
  await bench.expectNone(8);
  assert.deepEqual(await bench.list(), [3]);
  await writer.commit();
  await bench.expectData(8);
  assert.deepEqual(await bench.list(), [3, 8]);
}

async function unfinished(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  await bench.store(3);
  const writer = await bench.write(8);
  await writer.write(sampleBytes(100_000, 1));
  await bench.crash();
  assert.deepEqual(await bench.list(), [3]);
  await bench.expectNone(8);
  await bench.store(8);
  await bench.expectData(8);
}

async function aborted(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  await bench.store(3);
  const untouched = await bench.storage.create(0, sampleSnapshot(7, 1));
  await untouched.abort();
  const writer = await bench.write(8);
  await writer.abort();
  await writer.abort();
  await bench.expectNone(7);
  await bench.expectNone(8);
  await assert.rejects(
    writer.commit(),
    notAssertion,
    "an aborted snapshot must not be committable",
  );
  await bench.expectNone(8);
  await bench.crash();
  assert.deepEqual(await bench.list(), [3]);
  await bench.store(8);
  await bench.expectData(8);
}

async function abortAfterCommit(lab: SnapshotLab): Promise<void> {
  const bench = await lab.open();
  const writer = await bench.write(8);
  await writer.commit();
  await writer.abort();
  await bench.expectData(8);
  await bench.crash();
  assert.deepEqual(await bench.list(), [8]);
  await bench.expectData(8);
}

async function commitCrash(lab: SnapshotLab): Promise<void> {
  for (let steps = 0; steps < lab.crashPoints; steps++) {
    const bench = await lab.open();
    await bench.store(3);
    const writer = await bench.write(8);
    let isCommitted = false;
    writer.commit().then(
      () => {
        isCommitted = true;
      },
      () => undefined,
    );
    for (let step = 0; step < steps; step++) await bench.step();
    const acknowledged = isCommitted;
    await bench.crash();
    const listed = await bench.list();
    assert.deepEqual(
      listed,
      acknowledged || listed.includes(8) ? [3, 8] : [3],
      "a committed snapshot must survive a crash",
    );
    await bench.expectData(3);
    if (listed.includes(8)) await bench.expectData(8);
    else await bench.expectNone(8);
  }
}

/** Writing, committing and aborting snapshots. */
export const writingCases: CaseTable<SnapshotLab> = {
  "starts empty": empty,
  "keeps a committed snapshot after a crash": kept,
  "lists metadata unchanged, oldest first": metadata,
  "accepts chunks of any size, including empty ones": chunks,
  "supports large and empty snapshots": sizes,
  "lets the caller reuse a chunk after write resolves": reusedBuffer,
  "hides a snapshot until it is committed": invisible,
  "discards a snapshot that a crash left unfinished": unfinished,
  "discards an aborted snapshot": aborted,
  "ignores abort after commit": abortAfterCommit,
  "keeps commit atomic in a crash": commitCrash,
};
