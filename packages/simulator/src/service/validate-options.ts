import {
  aFunction,
  anObject,
  anything,
  boolean,
  OptionValidator,
  optional,
  rule,
} from "@octopii/common";

const isObject = anObject.accepts as (value: unknown) => value is Record<string, unknown>;

const optionRules = {
  seed: rule("an integer", Number.isSafeInteger),
  stateMachine: aFunction,
  workload: anObject,
  nodes: anything,
  operations: anything,
  faults: anything,
  changes: anything,
  digest: optional(aFunction),
  comparesSnapshots: optional(boolean),
  plan: optional(anObject),
  onTrace: optional(aFunction),
  onHistory: optional(aFunction),
};

const workloadRules = {
  next: aFunction,
  call: aFunction,
  model: optional(anObject),
  rejectionToOutput: optional(aFunction),
  finalReads: optional(aFunction),
  getInputWriteId: optional(aFunction),
  getCommandWriteId: optional(aFunction),
};

/**
 * Validates the options of `simulate`, except for those that belong to the plan.
 * @throws {RangeError} listing every invalid option.
 */
export function validateOptions(options: unknown): void {
  const given = isObject(options) ? options : {};
  const validator = new OptionValidator()
    .rejectUnknown(given, optionRules)
    .check(given, optionRules);
  const { workload } = given;
  if (isObject(workload)) {
    const { model, getInputWriteId, getCommandWriteId } = workload;
    validator.check(workload, workloadRules, "workload.");
    // An instance of a class may have additional members.
    if (Object.getPrototypeOf(workload) === Object.prototype)
      validator.rejectUnknown(workload, workloadRules, "workload.");
    if (isObject(model))
      validator.check(model, { init: aFunction, step: aFunction }, "workload.model.");
    if ((getInputWriteId === undefined) !== (getCommandWriteId === undefined))
      validator.add("workload", "needs both getInputWriteId and getCommandWriteId, or neither");
  }
  validator.throwIfInvalid("simulation");
}
