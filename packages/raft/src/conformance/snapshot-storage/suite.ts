import { type ConformanceCase, createCases } from "../case.js";
import { SnapshotHarness } from "./harness.js";
import type { SnapshotStorageFactory, SnapshotStorageSuiteOptions } from "./options.js";
import { corruptionCases, retentionCases } from "./retention-cases.js";
import { writingCases } from "./writing-cases.js";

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
  const tables = [writingCases, retentionCases];
  if (faults.includes("corrupt")) tables.push(corruptionCases);
  return createCases(name, tables, () => new SnapshotHarness(factory, crashPoints, largeBytes));
}
