import assert from "node:assert/strict";
import { concatBytes } from "@octopii/common";
import type { SnapshotStorage, SnapshotWriter } from "../../interfaces.ts";
import type { GroupId, Index } from "../../types.ts";
import { notAssertion, UnderTest } from "../case.ts";
import { sampleBytes, sampleSnapshot } from "../samples.ts";

/** An empty {@link SnapshotStorage} with fault injection, created for each case. */
export interface SnapshotStorageFixture {
  readonly storage: SnapshotStorage;
  /**
   * Simulates a power failure and reopens the storage. Calls in flight may reject or never settle.
   * @returns the reopened storage. The previous one is not used again.
   */
  crash(): Promise<SnapshotStorage>;
  /** Advances pending work slightly. Cases crash after 0, 1, 2… steps. Default: one microtask. */
  step?(): Promise<void>;
  /** Corrupts the data of a complete snapshot. See {@link SnapshotStorageSuiteOptions.faults}. */
  corrupt?(group: GroupId, index: Index): Promise<void>;
  /** Cleans up after the case, whether it passed or failed. */
  dispose?(): Promise<void>;
}

/** Creates the fixture of one case. */
export type SnapshotStorageFactory = () => SnapshotStorageFixture | Promise<SnapshotStorageFixture>;

/**
 * Returns data that is unique to `index` and `version`, with a length that is not a round chunk
 * size.
 */
export const sampleData = (index: number, version = 0): Uint8Array =>
  sampleBytes(3_000 + index * 7, index + 1_000 * version);

/** One storage under test. */
export class SnapshotsUnderTest extends UnderTest<SnapshotStorageFixture> {
  /** Starts a snapshot and writes `data` in chunks, without committing. */
  async write(
    index: number,
    data: Uint8Array = sampleData(index),
    group = 0,
    chunkBytes = 1_000,
  ): Promise<SnapshotWriter> {
    const writer = await this.storage.create(group, sampleSnapshot(index, 1));
    for (let at = 0; at < data.length; at += chunkBytes)
      await writer.write(data.slice(at, at + chunkBytes));
    return writer;
  }

  /** Writes a whole snapshot. */
  async store(index: number, data: Uint8Array = sampleData(index), group = 0): Promise<void> {
    const writer = await this.write(index, data, group);
    await writer.commit();
  }

  /** Returns the listed indexes. */
  async list(group = 0): Promise<number[]> {
    return (await this.storage.list(group)).map(({ index }) => index);
  }

  async read(index: number, group = 0): Promise<Uint8Array> {
    return collect(this.storage.read(group, index)[Symbol.asyncIterator]());
  }

  async expectData(index: number, data: Uint8Array = sampleData(index), group = 0): Promise<void> {
    assertBytes(await this.read(index, group), data, `the data of snapshot ${index}`);
  }

  /** Asserts that the snapshot is neither listed nor readable. */
  async expectNone(index: number, group = 0): Promise<void> {
    assert.ok(!(await this.list(group)).includes(index), `snapshot ${index} must not be listed`);
    // The error must come from the iteration, not from `read` itself.
    const iterator = this.storage.read(group, index)[Symbol.asyncIterator]();
    await assert.rejects(collect(iterator), notAssertion, `snapshot ${index} must not be readable`);
  }
}

/** Concatenates `before` and the remaining chunks of `iterator`. */
export async function collect(
  iterator: AsyncIterator<Uint8Array>,
  before: readonly Uint8Array[] = [],
): Promise<Uint8Array> {
  const chunks = [...before];
  for (let next = await iterator.next(); next.done !== true; next = await iterator.next())
    chunks.push(new Uint8Array(next.value));
  return concatBytes(chunks);
}

/** Compares without printing megabytes. */
export function assertBytes(actual: Uint8Array, expected: Uint8Array, what: string): void {
  const differs = actual.findIndex((byte, at) => byte !== expected[at]);
  assert.equal(differs, -1, `${what}: byte ${differs} is wrong`);
  assert.equal(actual.length, expected.length, `${what}: the length is wrong`);
}
