import { type ConformanceCase, createCases } from "../case.ts";
import { type SnapshotStorageFactory, SnapshotsUnderTest } from "./harness.ts";
import { corruptionCases, retentionCases } from "./retention-cases.ts";
import { createSizeCases, writingCases } from "./writing-cases.ts";

/** Options of {@link testSnapshotStorage}. */
export interface SnapshotStorageSuiteOptions {
  /** The number of crash points in each crash case. Default 12. */
  readonly crashPoints?: number;
  /** Size of the large snapshot. Default 1 MiB. */
  readonly largeBytes?: number;
  /** The faults that the fixture can inject. Cases for other faults are skipped. Default: none. */
  readonly faults?: readonly "corrupt"[];
}

/**
 * Returns the conformance cases for a `SnapshotStorage`; see {@link testLogStorage} for usage.
 * @param name - the prefix of each case's name.
 * @param factory - creates empty storages. Crash cases call it many times.
 */
export function testSnapshotStorage(
  name: string,
  factory: SnapshotStorageFactory,
  options: SnapshotStorageSuiteOptions = {},
): readonly ConformanceCase[] {
  const { crashPoints = 12, largeBytes = 1024 * 1024, faults = [] } = options;
  const tables = [writingCases, createSizeCases(largeBytes), retentionCases];
  if (faults.includes("corrupt")) tables.push(corruptionCases);
  return createCases(name, tables, () => new SnapshotsUnderTest(factory, crashPoints));
}
