import { isDeepStrictEqual } from "node:util";
import { expect, it } from "vitest";
import { checkLinearizability, type Model } from "../../src/index.js";

const balances: Model<Map<string, bigint>, string, bigint> = {
  name: "balances",
  init: () => new Map([["ann", 1n]]),
  step: (state, name, output) => (output === undefined || output === state.get(name) ? state : null),
};
const history = [{ client: 1, input: "ann", output: 2n, call: 0, return: 1 }];

it("refuses a model whose states it cannot compare", () => {
  expect(() => checkLinearizability(balances, history)).toThrow(/needs an equal/);
});

it("explains a violation in values that JSON has no form for", () => {
  const result = checkLinearizability({ ...balances, equal: isDeepStrictEqual }, history);
  expect(result).toMatchObject({ verdict: "violation", explanation: expect.stringContaining('[["ann","1n"]]') });
});
