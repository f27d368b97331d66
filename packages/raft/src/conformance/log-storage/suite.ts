import { type ConformanceCase, createCases } from "../case.js";
import { appendCases } from "./append-cases.js";
import { corruptionCases, failWritesCases } from "./fault-cases.js";
import { LogHarness } from "./harness.js";
import { installCases } from "./install-cases.js";
import type { LogStorageFactory, LogStorageSuiteOptions } from "./options.js";
import { orderCases } from "./order-cases.js";

/**
 * Returns the conformance cases for a `LogStorage`. Run them with `for (const { name, run } of
 * testLogStorage(…)) test(name, run);`.
 * @param name - the prefix of each case's name.
 * @param factory - creates empty storages. Crash cases call it many times.
 */
export function testLogStorage(
  name: string,
  factory: LogStorageFactory,
  options: LogStorageSuiteOptions = {},
): readonly ConformanceCase[] {
  const { crashPoints = 12, faults = [] } = options;
  const tables = [appendCases, orderCases, installCases];
  if (faults.includes("failWrites")) tables.push(failWritesCases);
  if (faults.includes("corrupt")) tables.push(corruptionCases);
  return createCases(name, tables, () => new LogHarness(factory, crashPoints));
}
