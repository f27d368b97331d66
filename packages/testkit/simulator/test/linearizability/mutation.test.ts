import { describe, expect, it } from "vitest";
import {
  checkLinearizability,
  registerModel,
  storeModel,
} from "../../src/linearizability/index.ts";
import type { HistoryOperation } from "../../src/linearizability/model.ts";
import { seeded } from "./seeded.ts";
import { registerHistory, storeHistory } from "./workloads.ts";

const seeds = Array.from({ length: 30 }, (_, index) => index + 1);
const shape = { operations: 200, clients: 4, unknownPercent: 2 };

type Keyed = { kind: string; value?: unknown; key?: string };

/**
 * Finds two reads of one key whose results cannot be swapped, because the later one saw a write
 * that was called after the earlier one returned.
 */
function readsToSwap<Input extends Keyed, Output extends Keyed>(
  history: readonly HistoryOperation<Input, Output>[],
): readonly [HistoryOperation<Input, Output>, HistoryOperation<Input, Output>] | undefined {
  const isRead = (operation: HistoryOperation<Input, Output>) =>
    operation.output !== undefined && "value" in operation.output;
  for (const earlier of history.filter(isRead)) {
    for (const later of history.filter(isRead)) {
      const source = history.find(
        (each) => each.input.value === later.output?.value && each.input.kind !== "get",
      );
      if (later.input.key !== earlier.input.key || later.output?.value === earlier.output?.value)
        continue;
      if (source !== undefined && source.call > earlier.return) return [earlier, later];
    }
  }
  return undefined;
}

function swap<Input extends Keyed, Output extends Keyed>(
  history: readonly HistoryOperation<Input, Output>[],
): HistoryOperation<Input, Output>[] {
  const pair = readsToSwap(history);
  if (pair === undefined) throw new RangeError("the history has no reads to exchange");
  const [earlier, later] = pair;
  return history.map((each) => {
    if (each === earlier) return { ...each, output: later.output };
    return each === later ? { ...each, output: earlier.output } : each;
  });
}

describe("a valid history with two read results swapped", () => {
  it.each(seeds)("fails on a register, seed %i", (seed) => {
    const history = registerHistory(seeded(seed), shape);
    expect(checkLinearizability(registerModel(), history).verdict).toBe("linearizable");
    expect(checkLinearizability(registerModel(), swap(history)).verdict).toBe("violation");
  });

  it.each(seeds)("fails on a store with three keys, seed %i", (seed) => {
    const history = storeHistory(seeded(seed), shape, ["a", "b", "c"]);
    expect(checkLinearizability(storeModel(), history).verdict).toBe("linearizable");
    expect(checkLinearizability(storeModel(), swap(history)).verdict).toBe("violation");
  });
});
