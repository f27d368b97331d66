import { type ConformanceCase, casesOf } from "../case.js";
import { damageCases, keepingCases } from "./keeping-cases.js";
import { SnapshotLab } from "./lab.js";
import type { SnapshotStorageFactory, SnapshotStorageSuiteOptions } from "./options.js";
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
  const tables = [writingCases, keepingCases];
  if (faults.includes("corrupt")) tables.push(damageCases);
  return casesOf(name, tables, () => new SnapshotLab(factory, crashPoints, largeBytes));
}
