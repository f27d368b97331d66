import type { HistoryOperation } from "../model.ts";

/** The state of the built-in models. The value is boxed because it may be `null`. */
export interface Cell<Value> {
  readonly value: Value;
}

/** A value that a register or key can hold. Compared with `===`. */
export type Scalar = number | string | boolean | null;

export function sameCell(a: Cell<Scalar>, b: Cell<Scalar>): boolean {
  return a.value === b.value;
}

/** Only the end of a string is hashed, because appended values differ there. */
const hashedCharacters = 128;

export function hashCell(cell: Cell<Scalar>): number {
  const { value } = cell;
  if (typeof value === "number") return Number.isInteger(value) ? value >>> 0 : 0x2545f491;
  if (typeof value !== "string") return value === null ? 0x1b873593 : value ? 1 : 0;
  let hash = value.length;
  for (let at = Math.max(0, value.length - hashedCharacters); at < value.length; at += 1) {
    hash = Math.imul(hash, 31) + value.charCodeAt(at);
  }
  return hash >>> 0;
}

/** Formats a value with strings quoted, so that "1" and 1 differ. */
export function show(value: Scalar): string {
  return JSON.stringify(value);
}

/** Creates the error for an output of the wrong kind, which untyped callers can record. */
export function mismatch(
  model: string,
  input: { readonly kind: string },
  output: { readonly kind: string },
): TypeError {
  return new TypeError(
    `Model ${model}: a ${input.kind} has the output of a ${output.kind}; record each output with its own call.`,
  );
}

/**
 * Gives interchangeable operations with unknown outcomes one shared input.
 * @param classify - returns equal strings for inputs whose effects cannot be distinguished, or
 *   `undefined` for an input that cannot affect any result.
 */
export function shareInputs<Input, Output>(
  history: readonly HistoryOperation<Input, Output>[],
  classify: (input: Input) => string | undefined,
): readonly (Input | undefined)[] {
  const shared = new Map<string, Input>();
  return history.map(({ input, output, return: end }) => {
    if (end !== Infinity || output !== undefined) return input;
    const kind = classify(input);
    if (kind === undefined) return undefined;
    return shared.getOrInsert(kind, input);
  });
}

/** The class of writes whose value is never read or expected. They are interchangeable. */
export const unseen = "unseen";
