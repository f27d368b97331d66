import type { HistoryOperation, Model } from "../model.ts";
import {
  type Cell,
  hashCell,
  mismatch,
  type Scalar,
  sameCell,
  shareInputs,
  show,
  unseen,
} from "./cell.ts";

/** An operation on a register. */
export type RegisterInput =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly value: Scalar }
  | { readonly kind: "cas"; readonly expected: Scalar; readonly value: Scalar };

/** The result of a {@link RegisterInput}. `swapped` is true if the expected value matched. */
export type RegisterOutput =
  | { readonly kind: "read"; readonly value: Scalar }
  | { readonly kind: "write" }
  | { readonly kind: "cas"; readonly swapped: boolean };

const modelName = "register";

/**
 * Creates the model of a register with read, write and compare-and-set, as in Jepsen's etcd test.
 * @param initial - the initial value. Default: `null`.
 */
export function registerModel(
  initial: Scalar = null,
): Model<Cell<Scalar>, RegisterInput, RegisterOutput> {
  return {
    name: modelName,
    init: () => ({ value: initial }),
    step,
    equal: sameCell,
    hash: hashCell,
    isReadOnly: (input) => input.kind === "read",
    isOverwrite: (input) => input.kind === "write",
    simplify,
    describe,
    describeState: (state) => show(state.value),
  };
}

function step(
  state: Cell<Scalar>,
  input: RegisterInput,
  output: RegisterOutput | undefined,
): Cell<Scalar> | null {
  if (output !== undefined && output.kind !== input.kind) throw mismatch(modelName, input, output);
  if (input.kind === "read")
    return output?.kind !== "read" || output.value === state.value ? state : null;
  if (input.kind === "write") return { value: input.value };
  const swaps = state.value === input.expected;
  if (output?.kind === "cas" && output.swapped !== swaps) return null;
  return swaps ? { value: input.value } : state;
}

function simplify(
  history: readonly HistoryOperation<RegisterInput, RegisterOutput>[],
): readonly (RegisterInput | undefined)[] {
  const seen = new Set<Scalar>();
  for (const { input, output } of history) {
    if (output?.kind === "read") seen.add(output.value);
    if (input.kind === "cas") seen.add(input.expected);
  }
  return shareInputs(history, (input) => {
    if (input.kind === "read") return undefined;
    if (input.kind === "write") return seen.has(input.value) ? identity(input.value) : unseen;
    return `${identity(input.expected)} ${identity(input.value)}`;
  });
}

/** Unlike JSON, distinguishes Infinity from null. */
function identity(value: Scalar): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

function describe(input: RegisterInput, output: RegisterOutput | undefined): string {
  if (input.kind === "read") return `read -> ${output?.kind === "read" ? show(output.value) : "?"}`;
  if (input.kind === "write")
    return `write ${show(input.value)}${output === undefined ? " -> ?" : ""}`;
  return `cas ${show(input.expected)} to ${show(input.value)} -> ${output?.kind === "cas" ? (output.swapped ? "swapped" : "not swapped") : "?"}`;
}
