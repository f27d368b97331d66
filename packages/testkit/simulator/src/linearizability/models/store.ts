import { type HistoryOperation, type Model, partitionBy } from "../model.ts";
import { type Cell, hashCell, mismatch, sameCell, shareInputs, show, unseen } from "./cell.ts";

/** An operation on a key-value store of strings. `null` means that the key is absent. */
export type StoreInput =
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly key: string }
  | {
      readonly kind: "compare-and-set";
      readonly key: string;
      readonly expected: string | null;
      readonly value: string | null;
    };

/** The result of a {@link StoreInput}. */
export type StoreOutput =
  | { readonly kind: "get"; readonly value: string | null }
  | { readonly kind: "put" }
  /** `existed` says whether the key was present. Omit it if the store does not report that. */
  | { readonly kind: "delete"; readonly existed?: boolean }
  | { readonly kind: "compare-and-set"; readonly swapped: boolean };

const modelName = "store";

/**
 * Creates the model of a key-value store with get, put, delete and compare-and-set. Partitioned by
 * key.
 */
export function storeModel(): Model<Cell<string | null>, StoreInput, StoreOutput> {
  return {
    name: modelName,
    init: () => ({ value: null }),
    step,
    equal: sameCell,
    hash: hashCell,
    isReadOnly: (input) => input.kind === "get",
    isOverwrite: (input) => input.kind === "put" || input.kind === "delete",
    partition: (history) => partitionBy(history, (input) => input.key),
    simplify,
    describe,
    describeState: (state) => show(state.value),
  };
}

function step(
  state: Cell<string | null>,
  input: StoreInput,
  output: StoreOutput | undefined,
): Cell<string | null> | null {
  if (output !== undefined && output.kind !== input.kind) throw mismatch(modelName, input, output);
  switch (input.kind) {
    case "get":
      return output?.kind !== "get" || output.value === state.value ? state : null;
    case "put":
      return { value: input.value };
    case "delete": {
      const existed = output?.kind === "delete" ? output.existed : undefined;
      return existed === undefined || existed === (state.value !== null) ? { value: null } : null;
    }
    case "compare-and-set": {
      const swaps = state.value === input.expected;
      if (output?.kind === "compare-and-set" && output.swapped !== swaps) return null;
      return swaps ? { value: input.value } : state;
    }
  }
}

/** Ignores `existed`, which cannot distinguish two values. */
function simplify(
  history: readonly HistoryOperation<StoreInput, StoreOutput>[],
): readonly (StoreInput | undefined)[] {
  const seen = new Set<string | null>();
  for (const { input, output } of history) {
    if (output?.kind === "get") seen.add(output.value);
    if (input.kind === "compare-and-set") seen.add(input.expected);
  }
  return shareInputs(history, (input) => {
    if (input.kind === "get") return undefined;
    return input.kind === "put" && !seen.has(input.value) ? unseen : JSON.stringify(input);
  });
}

function describe(input: StoreInput, output: StoreOutput | undefined): string {
  const call = `${input.kind} ${show(input.key)}`;
  switch (input.kind) {
    case "get":
      return `${call} -> ${output?.kind === "get" ? show(output.value) : "?"}`;
    case "put":
      return `${call} ${show(input.value)}${output === undefined ? " -> ?" : ""}`;
    case "delete": {
      if (output?.kind !== "delete") return `${call} -> ?`;
      return output.existed === undefined
        ? call
        : `${call} -> ${output.existed ? "deleted" : "not found"}`;
    }
    case "compare-and-set": {
      const result =
        output?.kind === "compare-and-set" ? (output.swapped ? "swapped" : "not swapped") : "?";
      return `${call} ${show(input.expected)} to ${show(input.value)} -> ${result}`;
    }
  }
}
