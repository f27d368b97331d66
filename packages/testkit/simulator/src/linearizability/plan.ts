import type { HistoryOperation, Model } from "./model.ts";
import { none } from "./timeline.ts";

/**
 * A partition prepared for the search, with one slot per operation: first those that returned, then
 * the others in call order.
 */
export interface Plan<Input, Output> {
  /** The original operations. */
  readonly operations: readonly HistoryOperation<Input, Output>[];
  /** The inputs after `model.simplify`. */
  readonly inputs: readonly Input[];
  /** Number of operations that returned. */
  readonly required: number;
  /** 1 for a returned operation that changes nothing. */
  readonly readOnly: Uint8Array;
  /** 1 for an operation whose effect does not depend on the state. */
  readonly overwrite: Uint8Array;
  /**
   * For an operation that never returned: the latest earlier one with the same input, or `none`.
   * The earlier twin can replace the later one in any order, so the later one is tried only after
   * the earlier one is used.
   */
  readonly twin: Int32Array;
}

/**
 * Prepares one partition for the search.
 * @throws {TypeError} if `model.simplify` drops an operation that returned or returns the wrong
 *   number of inputs.
 */
export function planSearch<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: readonly HistoryOperation<Input, Output>[],
): Plan<Input, Output> {
  const simplified = model.simplify?.(history) ?? history.map((operation) => operation.input);
  if (simplified.length !== history.length) {
    throw new TypeError(
      `Model ${model.name} simplified ${history.length} operations to ${simplified.length} inputs; return one for each.`,
    );
  }
  const returned: number[] = [];
  const lost: number[] = [];
  history.forEach((operation, index) => {
    if (operation.return !== Infinity) returned.push(index);
    else if (simplified[index] !== undefined) lost.push(index);
  });
  lost.sort((a, b) => (history[a]?.call ?? 0) - (history[b]?.call ?? 0));
  const slots = [...returned, ...lost];
  const operations = slots.map((index) => history[index] as HistoryOperation<Input, Output>);
  const inputs = slots.map((index) => {
    const input = simplified[index];
    if (input === undefined)
      throw new TypeError(
        `simplify() of model ${model.name} dropped an operation that returned; it may drop only unknown outcomes.`,
      );
    return input;
  });
  return {
    operations,
    inputs,
    required: returned.length,
    readOnly: Uint8Array.from(inputs, (input, slot) =>
      slot < returned.length && model.isReadOnly?.(input) === true ? 1 : 0,
    ),
    overwrite: Uint8Array.from(inputs, (input) => (model.isOverwrite?.(input) === true ? 1 : 0)),
    twin: findTwins(operations, inputs, returned.length),
  };
}

function findTwins<Input, Output>(
  operations: readonly HistoryOperation<Input, Output>[],
  inputs: readonly Input[],
  required: number,
): Int32Array {
  const twin = new Int32Array(inputs.length).fill(none);
  const latest = new Map<Input, number>();
  for (let slot = required; slot < inputs.length; slot += 1) {
    // An output that arrived after the history was cut still distinguishes two equal calls.
    if (operations[slot]?.output !== undefined) continue;
    const input = inputs[slot] as Input;
    twin[slot] = latest.get(input) ?? none;
    latest.set(input, slot);
  }
  return twin;
}
