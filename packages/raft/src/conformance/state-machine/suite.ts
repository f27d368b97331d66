import { type ConformanceCase, createCases } from "../case.js";
import { applyCases } from "./apply-cases.js";
import { MachineHarness } from "./harness.js";
import type { StateMachineSuiteOptions } from "./options.js";
import { snapshotCases } from "./snapshot-cases.js";

/**
 * Returns the conformance cases for a `StateMachine`; see {@link testLogStorage} for usage.
 * @param name - the prefix of each case's name.
 * @throws RangeError if there are fewer than four commands.
 */
export function testStateMachine<Result>(
  name: string,
  options: StateMachineSuiteOptions<Result>,
): readonly ConformanceCase[] {
  if (options.commands.length < 4)
    throw new RangeError(
      "testStateMachine needs at least four commands, and later ones should depend on earlier ones.",
    );
  const tables = options.snapshots === false ? [applyCases] : [applyCases, snapshotCases];
  return createCases<MachineHarness<unknown>>(
    name,
    tables,
    () => new MachineHarness<unknown>(options),
  );
}
