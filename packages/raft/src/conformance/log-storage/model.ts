import assert from "node:assert/strict";
import type { LogStorage, StoredLog } from "../../interfaces.ts";
import type { Entry, HardState, SnapshotMetadata } from "../../types.ts";
import { LogImage } from "../memory/log-image.ts";

/** One call that changes the log. */
export type StorageOperation = { readonly hardState: HardState | null } & (
  | { readonly type: "append"; readonly entries: readonly Entry[] }
  | { readonly type: "install"; readonly snapshot: SnapshotMetadata }
);

export const append = (
  entries: readonly Entry[],
  hardState: HardState | null = null,
): StorageOperation => ({
  type: "append",
  hardState,
  entries,
});

export const install = (
  snapshot: SnapshotMetadata,
  hardState: HardState | null = null,
): StorageOperation => ({
  type: "install",
  hardState,
  snapshot,
});

/** @returns the storage's return value, which may be undefined. */
export function perform(
  storage: LogStorage,
  group: number,
  operation: StorageOperation,
): Promise<void> | undefined {
  const { hardState } = operation;
  if (operation.type === "append") return storage.append(group, hardState, operation.entries);
  return storage.install(group, hardState, operation.snapshot);
}

/** Returns the expected log after `operations`. */
export function buildModel(operations: readonly StorageOperation[]): LogImage {
  const image = new LogImage();
  for (const operation of operations) {
    const { hardState } = operation;
    if (operation.type === "append") image.append(hardState, operation.entries);
    else image.install(hardState, operation.snapshot);
  }
  return image;
}

/** A log in a form that is easy to compare and diff. */
export interface LogContents {
  readonly hardState: HardState | null;
  readonly compactedIndex: number;
  readonly lastIndex: number;
  /** The term of every index from `compactedIndex` on. */
  readonly terms: readonly number[];
  readonly entries: readonly string[];
}

export function toContents(log: StoredLog, entries: readonly Entry[]): LogContents {
  const { hardState, compactedIndex, lastIndex, terms: runs } = log;
  const terms = Array.from(
    { length: Math.max(0, lastIndex - compactedIndex + 1) },
    (_, at) => runs.findLast((run) => run.firstIndex <= compactedIndex + at)?.term ?? -1,
  );
  return {
    hardState: hardState && { ...hardState },
    compactedIndex,
    lastIndex,
    terms,
    entries: entries.map(print),
  };
}

export function modelContents(image: LogImage): LogContents {
  return toContents(
    image,
    image.read(image.compactedIndex + 1, image.lastIndex, Number.POSITIVE_INFINITY),
  );
}

const print = ({ index, term, kind, data }: Entry): string =>
  `${index}/${term} ${kind} ${Buffer.from(data.buffer, data.byteOffset, data.length).toString("hex")}`;

/** Compares entries by content, regardless of the byte array's class. */
export function assertEntries(actual: readonly Entry[], expected: readonly Entry[]): void {
  assert.deepEqual(actual.map(print), expected.map(print));
}
