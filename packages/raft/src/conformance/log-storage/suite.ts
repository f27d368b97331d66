import { type ConformanceCase, createCases } from "../case.ts";
import { appendCases } from "./append-cases.ts";
import { corruptionCases, failWritesCases } from "./fault-cases.ts";
import { type LogStorageFactory, LogUnderTest } from "./harness.ts";
import { installCases } from "./install-cases.ts";
import { orderCases } from "./order-cases.ts";

/** Options of {@link testLogStorage}. */
export interface LogStorageSuiteOptions {
  /** The number of crash points in each crash case. Default 12. */
  readonly crashPoints?: number;
  /** The faults that the fixture can inject. Cases for other faults are skipped. Default: none. */
  readonly faults?: readonly ("failWrites" | "corrupt")[];
}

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
  return createCases(name, tables, () => new LogUnderTest(factory, crashPoints));
}
