import { expect, it } from "vitest";
import { checkLinearizability } from "../src/linearizability/check.ts";

it.each([
  ["step() returns a promise", { step: async () => null }, "step() must be synchronous"],
  ["equal() returns a promise", { equal: async () => false }, "equal() must be synchronous"],
  ["equal() returns nothing", { equal: () => undefined }, "equal(): its result must be"],
])("refuses a model whose %s", (_, methods, message) => {
  const model = { name: "faulty", init: () => 0, step: () => 0, ...methods };
  const history = [{ client: 1, input: 1, output: 1, call: 0, return: 1 }];
  expect(() => checkLinearizability(model as never, history)).toThrow(message);
});
