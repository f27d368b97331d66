import { isDeepStrictEqual } from "node:util";
import { expect, it } from "vitest";
import { checkLinearizability, type Model } from "../../src/index.ts";

const balances: Model<Map<string, bigint>, string, bigint> = {
  name: "balances",
  init: () => new Map([["ann", 1n]]),
  step: (state, name, output) =>
    output === undefined || output === state.get(name) ? state : null,
};
const history = [{ client: 1, input: "ann", output: 2n, call: 0, return: 1 }];

it("rejects a model with object states and no equal()", () => {
  expect(() => checkLinearizability(balances, history)).toThrow(/needs an equal/);
});

it.each([undefined, false])("rejects a step() that returns %s instead of null", (no) => {
  const model = { ...balances, equal: isDeepStrictEqual, step: () => no as never };
  expect(() => checkLinearizability(model, history)).toThrow(/returned .*; .* null/);
});

it("accepts false as a state if the initial state is a boolean", () => {
  const lamp: Model<boolean, string, bigint> = {
    name: "lamp",
    init: () => true,
    step: (isOn) => !isOn,
  };
  expect(checkLinearizability(lamp, history).verdict).toBe("linearizable");
});

it("formats maps and bigints in an explanation", () => {
  const result = checkLinearizability({ ...balances, equal: isDeepStrictEqual }, history);
  expect(result).toMatchObject({
    verdict: "violation",
    explanation: expect.stringContaining('[["ann","1n"]]'),
  });
});
