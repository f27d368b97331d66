import { unknownNames } from "../plan/settle.js";

/** What `typeof` must say of each value; with a question mark, it may be left out. Null: it is judged as a part of the plan. */
type Shape = Readonly<Record<string, string | null>>;

const optionsShape: Shape = {
  seed: null,
  stateMachine: "function",
  workload: "object",
  nodes: null,
  operations: null,
  faults: null,
  changes: null,
  digest: "function?",
  comparesSnapshots: "boolean?",
  plan: "object?",
  onTrace: "function?",
  onHistory: "function?",
};

const workloadShape: Shape = {
  next: "function",
  call: "function",
  model: "object?",
  outputOfRefusal: "function?",
  finalReads: "function?",
  markOfInput: "function?",
  markOfCommand: "function?",
};

const modelShape: Shape = { init: "function", step: "function" };

/** Judges what `simulate` is given, but for the plan. Only a workload of a class may have members of its own. @throws {RangeError} listing every problem. */
export function checkOptions(options: unknown): void {
  const given = isObject(options) ? options : {};
  const { seed, workload } = given;
  const problems = [
    ...unknownNames(given, optionsShape, "the options"),
    ...misfits(given, optionsShape, ""),
  ];
  if (!Number.isSafeInteger(seed))
    problems.push(`seed must be a whole number, not ${String(seed)}`);
  if (isObject(workload)) {
    const { model, markOfInput, markOfCommand } = workload;
    problems.push(...misfits(workload, workloadShape, "workload."));
    if (Object.getPrototypeOf(workload) === Object.prototype)
      problems.push(...unknownNames(workload, workloadShape, "the workload"));
    if (isObject(model)) problems.push(...misfits(model, modelShape, "workload.model."));
    if ((markOfInput === undefined) !== (markOfCommand === undefined))
      problems.push("a workload needs both markOfInput and markOfCommand, or neither");
  }
  if (problems.length > 0)
    throw new RangeError(`This cannot be simulated: ${problems.join("; ")}.`);
}

function misfits(given: Record<string, unknown>, shape: Shape, prefix: string): string[] {
  return Object.entries(shape).flatMap(([name, rule]) => {
    const type = given[name] === null ? "null" : typeof given[name];
    if (rule === null || (type === "undefined" && rule.endsWith("?"))) return [];
    const wanted = rule.replace("?", "");
    return type === wanted ? [] : [`${prefix}${name} must be of type ${wanted}, not ${type}`];
  });
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;
