import { describe, expect, it } from "vitest";
import {
  appendMapModel,
  checkLinearizability,
  type Model,
  registerModel,
  storeModel,
} from "../../src/linearizability/index.ts";
import type { HistoryOperation } from "../../src/linearizability/model.ts";
import type { RegisterInput, RegisterOutput } from "../../src/linearizability/models/register.ts";
import { bruteForce } from "./brute-force.ts";
import { type Seeded, seeded } from "./seeded.ts";
import { appendHistory, registerHistory, type Shape, storeHistory } from "./workloads.ts";

const rounds = 2_500;

/** Small histories with few distinct values, to maximise ambiguity. */
function smallShape(random: Seeded): Shape {
  return {
    operations: 1 + random.below(7),
    clients: 1 + random.below(4),
    unknownPercent: random.pick([0, 20, 50]),
    values: 1 + random.below(3),
  };
}

/**
 * Randomly swaps outputs, reverses time or makes intervals touch, which often causes a violation.
 */
function disturb<Input extends { kind: string }, Output>(
  random: Seeded,
  history: HistoryOperation<Input, Output>[],
): HistoryOperation<Input, Output>[] {
  let disturbed = history;
  if (random.chance(50)) {
    disturbed = disturbed.map((each) => {
      const others = history.filter(
        (other) => other.input.kind === each.input.kind && other.output !== undefined,
      );
      return each.output !== undefined && random.chance(50)
        ? { ...each, output: random.pick(others).output }
        : each;
    });
  }
  if (random.chance(25)) {
    const end = Math.max(
      ...disturbed.map((each) => (each.return === Infinity ? each.call : each.return)),
    );
    disturbed = disturbed.map((each) =>
      each.return === Infinity
        ? { ...each, call: end - each.call }
        : { ...each, call: end - each.return, return: end - each.call },
    );
  }
  if (random.chance(25))
    disturbed = disturbed.map((each) => ({
      ...each,
      call: Math.floor(each.call / 4),
      return: Math.floor(each.return / 4),
    }));
  return disturbed;
}

/** Strips the model's optimisation hints, to test the plain search as well. */
function withoutHints<State, Input, Output>(
  model: Model<State, Input, Output>,
): Model<State, Input, Output> {
  return {
    name: model.name,
    init: model.init,
    step: model.step,
    equal: (a, b) => model.equal?.(a, b) ?? Object.is(a, b),
  };
}

function compare<State, Input extends { kind: string }, Output>(
  model: Model<State, Input, Output>,
  makeHistory: (random: Seeded) => HistoryOperation<Input, Output>[],
): { linearizable: number; violation: number } {
  const counts = { linearizable: 0, violation: 0 };
  for (let seed = 1; seed <= rounds; seed += 1) {
    const random = seeded(seed);
    const history = disturb(random, makeHistory(random));
    const expected = bruteForce(model, history) ? "linearizable" : "violation";
    const context = `seed ${seed}: ${JSON.stringify(history)}`;
    expect(checkLinearizability(model, history).verdict, context).toBe(expected);
    if (model.partition === undefined)
      expect(checkLinearizability(withoutHints(model), history).verdict, context).toBe(expected);
    counts[expected] += 1;
  }
  return counts;
}

/** Both verdicts must occur often, or agreement would mean little. */
function expectBoth(counts: { linearizable: number; violation: number }): void {
  expect(counts.linearizable).toBeGreaterThan(rounds / 20);
  expect(counts.violation).toBeGreaterThan(rounds / 20);
}

describe("checker compared with brute force", () => {
  it("agrees on register histories", () => {
    expectBoth(compare(registerModel(), (random) => registerHistory(random, smallShape(random))));
  });

  it("agrees on append map histories", () => {
    expectBoth(
      compare(appendMapModel(), (random) =>
        appendHistory(random, smallShape(random), random.pick([["a"], ["a", "b"]])),
      ),
    );
  });

  it("agrees on store histories", () => {
    expectBoth(
      compare(storeModel(), (random) =>
        storeHistory(random, smallShape(random), random.pick([["a"], ["a", "b"]])),
      ),
    );
  });

  it("agrees on histories with random outputs", () => {
    const pure = (random: Seeded): HistoryOperation<RegisterInput, RegisterOutput>[] =>
      Array.from({ length: 1 + random.below(6) }, (_, client) => {
        const call = random.below(12);
        const end = random.chance(25) ? Infinity : call + random.below(12);
        const base = { client, call, return: end };
        const value = random.below(2);
        const known = end !== Infinity;
        switch (random.below(3)) {
          case 0:
            return {
              ...base,
              input: { kind: "read" },
              output: known ? { kind: "read", value } : undefined,
            };
          case 1:
            return {
              ...base,
              input: { kind: "write", value },
              output: known ? { kind: "write" } : undefined,
            };
          default: {
            const input = { kind: "cas", expected: random.below(2), value } as const;
            return {
              ...base,
              input,
              output: known ? { kind: "cas", swapped: random.chance(50) } : undefined,
            };
          }
        }
      });
    expectBoth(compare(registerModel(0), pure));
  });
});
