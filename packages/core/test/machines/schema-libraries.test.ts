import { type } from "arktype";
import * as v from "valibot";
import { expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { defineStateMachine } from "../../src/index.ts";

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
    close: { access: "internal", run: (state) => state.balance },
    set: { access: "admin", run: (state, to: number) => state.balance + to },
    plain: (state, amount?: number) => amount ?? state.balance,
  },
  queries: {
    echo: {
      input: type("string.numeric.parse"),
      run(state, amount) {
        expectTypeOf(state).toEqualTypeOf<{ readonly balance: number }>();
        return amount;
      },
    },
  },
});

it("infers the inputs and results of a typed machine", async () => {
  const client = bank.testClient();
  expectTypeOf(client.zod).parameter(0).toEqualTypeOf<{ amount: string }>();
  expectTypeOf(client.valibot).parameter(0).toEqualTypeOf<{ amount: string }>();
  expectTypeOf(client.arkType).parameter(0).toEqualTypeOf<{ amount: string }>();
  expectTypeOf(client.set).parameter(0).toEqualTypeOf<number>();
  expectTypeOf(client.echo).returns.toEqualTypeOf<Promise<number>>();
  expect([await client.close(), await client.plain(), await client.echo("1")]).toEqual([
    100, 100, 1,
  ]);
  const rest = { name: "wrong", state: {}, queries: {} };
  const run = (_state: object, text: string) => text;
  // oxlint-disable typescript/ban-ts-comment -- These calls must not compile.
  // @ts-expect-error: run does not accept the schema's output.
  defineStateMachine({ ...rest, commands: { a: { input: z.number(), run } } });
  // @ts-expect-error: the input is not a schema.
  expect(() => defineStateMachine({ ...rest, commands: { a: { input: 1, run } } })).toThrow();
  // oxlint-enable typescript/ban-ts-comment
});
