import { boolean, OptionValidator, optional, rule } from "@octopii/common";

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;

const object = rule("an object", isObject);
const callback = rule("a function", (value) => typeof value === "function");
const checkedInPlan = rule("any value", () => true);

const optionRules = {
  seed: rule("an integer", Number.isSafeInteger),
  stateMachine: callback,
  workload: object,
  nodes: checkedInPlan,
  operations: checkedInPlan,
  faults: checkedInPlan,
  changes: checkedInPlan,
  digest: optional(callback),
  comparesSnapshots: optional(boolean),
  plan: optional(object),
  onTrace: optional(callback),
  onHistory: optional(callback),
};

const workloadRules = {
  next: callback,
  call: callback,
  model: optional(object),
  rejectionToOutput: optional(callback),
  finalReads: optional(callback),
  getInputWriteId: optional(callback),
  getCommandWriteId: optional(callback),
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
      validator.check(model, { init: callback, step: callback }, "workload.model.");
    if ((getInputWriteId === undefined) !== (getCommandWriteId === undefined))
      validator.add("workload", "needs both getInputWriteId and getCommandWriteId, or neither");
  }
  validator.throwIfInvalid("simulation");
}
