import type { Operation } from "../model.js";

/**
 * Gives interchangeable operations with unknown outcomes one shared input.
 * @param classify - returns equal strings for inputs whose effects cannot be distinguished, or
 *   `undefined` for an input that cannot affect any result.
 */
export function shareInputs<Input, Output>(
  history: readonly Operation<Input, Output>[],
  classify: (input: Input) => string | undefined,
): readonly (Input | undefined)[] {
  const shared = new Map<string, Input>();
  return history.map(({ input, output, return: end }) => {
    if (end !== Infinity || output !== undefined) return input;
    const kind = classify(input);
    if (kind === undefined) return undefined;
    const first = shared.get(kind) ?? input;
    shared.set(kind, first);
    return first;
  });
}

/** The class of writes whose value is never read or expected. They are interchangeable. */
export const unseen = "unseen";
