import { CoreError } from "./errors.js";

/** Whether `value` is valid as `StateMachine.name`. */
export const isStateMachineName = (value: unknown): value is string =>
  typeof value === "string" && /^[\w./@:-]{1,64}$/.test(value);

const describeStateMachine = (name: string | undefined): string =>
  name === undefined ? "a state machine without a name" : `the state machine "${name}"`;

/**
 * Builds the error for something that is meant for another state machine than this node's.
 * @param subject - Starts the message, as in "The call is meant for".
 */
export function stateMachineMismatchError(
  subject: string,
  expected: string | undefined,
  actual: string | undefined,
  remedy: string,
): CoreError {
  const message = `${subject} ${describeStateMachine(expected)}, but this node runs ${describeStateMachine(actual)}. ${remedy}.`;
  return new CoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
}

/** Returns an error if a call names another state machine than `actual`, otherwise null. */
export function validateAddressee(
  expected: string | undefined,
  actual: string | undefined,
): CoreError | null {
  if (expected === undefined || expected === actual) return null;
  const remedy = "Use the client of that state machine, or connect to another cluster";
  return stateMachineMismatchError("The call is meant for", expected, actual, remedy);
}
