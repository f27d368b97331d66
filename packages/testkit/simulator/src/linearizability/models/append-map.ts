import { type HistoryOperation, type Model, partitionBy } from "../model.ts";
import { type Cell, hashCell, mismatch, sameCell, shareInputs, show } from "./cell.ts";

/** An operation on a map of strings. A key that was never written holds the empty string. */
export type AppendMapInput =
  | { readonly kind: "get"; readonly key: string }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "append"; readonly key: string; readonly value: string };

/** The result of an {@link AppendMapInput}. */
export type AppendMapOutput =
  | { readonly kind: "get"; readonly value: string }
  | { readonly kind: "put" }
  | { readonly kind: "append" };

const modelName = "append map";

/**
 * Creates the model of a map with get, put and append. Appends give a strict test, because one read
 * reveals the order of all writes. Partitioned by key; a state is one key's value.
 */
export function appendMapModel(): Model<Cell<string>, AppendMapInput, AppendMapOutput> {
  return {
    name: modelName,
    init: () => ({ value: "" }),
    step,
    equal: sameCell,
    hash: hashCell,
    isReadOnly: (input) => input.kind === "get",
    isOverwrite: (input) => input.kind === "put",
    partition: (history) => partitionBy(history, (input) => input.key),
    simplify,
    describe,
    describeState: (state) => show(state.value),
  };
}

function step(
  state: Cell<string>,
  input: AppendMapInput,
  output: AppendMapOutput | undefined,
): Cell<string> | null {
  if (output !== undefined && output.kind !== input.kind) throw mismatch(modelName, input, output);
  if (input.kind === "get")
    return output?.kind !== "get" || output.value === state.value ? state : null;
  return { value: input.kind === "put" ? input.value : state.value + input.value };
}

/**
 * Drops unknown writes whose value no read shows. They either had no effect or were overwritten.
 */
function simplify(
  history: readonly HistoryOperation<AppendMapInput, AppendMapOutput>[],
): readonly (AppendMapInput | undefined)[] {
  const results = new Set<string>();
  for (const { output } of history) if (output?.kind === "get") results.add(output.value);
  const shown = (value: string): boolean => [...results].some((result) => result.includes(value));
  return shareInputs(history, (input) => {
    if (input.kind === "get" || !shown(input.value)) return undefined;
    return JSON.stringify([input.kind, input.value]);
  });
}

function describe(input: AppendMapInput, output: AppendMapOutput | undefined): string {
  if (input.kind === "get")
    return `get ${show(input.key)} -> ${output?.kind === "get" ? show(output.value) : "?"}`;
  return `${input.kind} ${show(input.key)} ${show(input.value)}${output === undefined ? " -> ?" : ""}`;
}
