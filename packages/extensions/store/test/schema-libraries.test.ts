import { defineStateMachine } from "@octopii/core";
import { type } from "arktype";
import * as v from "valibot";
import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { validate } from "../src/definition/validate.ts";
import { defineStore } from "../src/index.ts";

/** Each converts a string, so that its input and its output have different types. */
const schemas = {
  zod: z.object({ amount: z.string().transform(Number) }),
  valibot: v.object({ amount: v.pipe(v.string(), v.transform(Number)) }),
  arkType: type({ amount: "string.numeric.parse", "+": "delete" }),
};

const bank = defineStateMachine({
  name: "bank",
  state: { balance: 100 },
  commands: {
    zod: { input: schemas.zod, run: (state, { amount }) => state.balance - amount },
    valibot: { input: schemas.valibot, run: (state, { amount }) => state.balance - amount },
    arkType: { input: schemas.arkType, run: (state, { amount }) => state.balance - amount },
  },
  queries: {},
});

it("infers the inputs of a store", () => {
  defineStore({
    name: "bank",
    commands: {
      zod: { input: schemas.zod, run: (_, { amount }) => expectTypeOf(amount).toBeNumber() },
      valibot: {
        input: schemas.valibot,
        run: (_, { amount }) => expectTypeOf(amount).toBeNumber(),
      },
      arkType: {
        input: schemas.arkType,
        run: (_, { amount }) => expectTypeOf(amount).toBeNumber(),
      },
    },
    queries: { echo: { input: type("string"), run: (_, text) => expectTypeOf(text).toBeString() } },
    jobs: { mail: { input: type("string"), run: (to) => expectTypeOf(to).toBeString() } },
  });
});

it.each(["zod", "valibot", "arkType"] as const)(
  "has the same errors in both APIs with %s",
  async (name) => {
    const call = bank.testClient()[name];
    expect(await call({ amount: "5" })).toBe(95);
    for (const [path, input] of Object.entries({
      amount: { amount: 5 },
      extra: { amount: "5", extra: 1 },
    })) {
      const { code, message, outcome, details } = await call(input as never).catch(
        (error) => error,
      );
      expect([code, outcome, details]).toMatchObject([
        "OCTOPII_INVALID_INPUT",
        "failed",
        { issues: [{ path }] },
      ]);
      expect(() => validate(`Command ${name}`, schemas[name], input)).toThrow(
        expect.objectContaining({ code, message, outcome, details }),
      );
    }
  },
);
