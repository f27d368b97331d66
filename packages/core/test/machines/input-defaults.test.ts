import type { StandardSchema } from "@octopii/interfaces";
import { type } from "arktype";
import * as v from "valibot";
import { expect, it } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";
import { defineStateMachine } from "../../src/machines/typed/define-state-machine.ts";

const define = (input: StandardSchema) =>
  defineStateMachine({
    name: "inputs",
    state: {},
    commands: { echo: { input, run: (_state: object, value: unknown) => value } },
    queries: {},
  });

const isPublic = z.boolean().default(true);
const profile = z.object({ name: z.string(), isPublic });
const patch = profile.partial();
const partial = (field: z.ZodType) => z.object({ field }).partial();

it.each<[string, string, StandardSchema]>([
  ["partial()", "isPublic", patch.extend({ id: z.string() })],
  ["a refined and transformed patch", "isPublic", patch.refine(Boolean).transform((one) => one)],
  ["a preprocessed patch", "isPublic", z.preprocess((one) => one, patch)],
  ["a nested patch", "changes.isPublic", z.object({ changes: patch.optional() })],
  ["an array of patches", "[].isPublic", z.array(patch)],
  ["a tuple", "[].isPublic", z.tuple([z.string(), patch])],
  ["a record", "byId[].isPublic", z.object({ byId: z.record(z.string(), patch) })],
  ["a Map", "[].isPublic", z.map(z.string(), patch)],
  ["a union", "isPublic", z.union([z.string(), patch])],
  ["an intersection", "isPublic", z.object({ id: z.string() }).and(patch)],
  ["a lazy schema", "isPublic", z.lazy(() => patch)],
  ["nullish()", "isPublic", z.object({ isPublic: isPublic.nullish() })],
  ["a prefault", "field", partial(z.string().prefault("a"))],
  ["a transformed default", "field", partial(isPublic.transform(Number))],
  ["a default in a union", "field", partial(z.union([isPublic, z.string()]))],
  ["a default around an optional", "field", partial(z.boolean().optional().default(true))],
  ["Zod Mini", "on", mini.partial(mini.object({ on: mini._default(mini.boolean(), true) }))],
])("refuses an optional default in %s", (_, path, input) => {
  expect(() => define(input)).toThrow(`partial(): ${path}. A call that omits one`);
});

const valibot = v.object({ isPublic: v.optional(v.boolean(), true) });

it.each<[string, StandardSchema, object]>([
  ["a plain default", z.object({ isPublic }), { isPublic: true }],
  [
    "a default as the last call",
    z.object({ on: isPublic.optional().default(false) }),
    { on: false },
  ],
  ["the error's remedy", patch.extend({ isPublic: z.boolean().optional() }), {}],
  ["a default inside an optional object", partial(profile), {}],
  ["a default inside an optional array", partial(z.array(isPublic)), {}],
  ["a fallback", partial(z.number().catch(1)), {}],
  ["Zod 3's partial()", z3.object({ on: z3.boolean().default(true) }).partial(), {}],
  ["Valibot's default", valibot, { isPublic: true }],
  ["Valibot's partial()", v.partial(valibot), {}],
  ["ArkType's default", type({ on: "boolean = true", "name?": "string" }), { on: true }],
])("accepts %s", async (_, input, output) => {
  expect(await define(input).testClient().echo({})).toEqual(output);
});

it("refuses ArkType's partial() of another command's input, but no plain default", () => {
  const create = type({ id: "string", name: "string", isPublic: "boolean = true" });
  const run = (): void => undefined;
  const defineWith = (input: StandardSchema) => () =>
    defineStateMachine({
      name: "patches",
      state: {},
      commands: { edit: { input, run }, create: { input: create, run } },
      queries: {},
    });
  const edit = create.partial().merge({ id: "string" });
  for (const input of [edit, edit.array(), type({ changes: create.omit("id").partial() })])
    expect(defineWith(input)).toThrow(
      "commands.edit.input makes fields of commands.create.input optional, but keeps the default of isPublic",
    );
  const remedy = edit.merge({ "isPublic?": "boolean" });
  for (const input of [remedy, create, create.merge({ "note?": "string" })])
    expect(defineWith(input)).not.toThrow();
});

it("accepts an optional default in a query, which overwrites nothing", async () => {
  const queries = { echo: { input: patch, run: (_state: object, value: unknown) => value } };
  const client = defineStateMachine({ name: "q", state: {}, commands: {}, queries }).testClient();
  expect(await client.echo({})).toEqual({ isPublic: true });
});

it("accepts recursive schemas, also before their parts exist, and calls no default", async () => {
  const endless = (): z.ZodType => z.lazy(() => z.object({ next: endless().optional() }));
  let calls = 0;
  const machine = define(
    z.object({
      id: z.number().default(() => ++calls),
      list: endless(),
      lazy: z.lazy(() => later),
      nested: z.object({
        get child() {
          return later;
        },
      }),
    }),
  );
  const later = z.string();
  expect(calls).toBe(0);
  const input = { list: { next: {} }, lazy: "a", nested: { child: "b" } };
  expect(await machine.testClient().echo(input)).toEqual({ ...input, id: 1 });
});

it("says how to accept an unknown field, and that works", async () => {
  const input = { name: "Ada", extra: 1 };
  const name = z.string();
  const echo = (schema: StandardSchema) => define(schema).testClient().echo(input);
  await expect(echo(z.object({ name }))).rejects.toThrow("z.looseObject()");
  expect(await echo(z.looseObject({ name }))).toEqual(input);
  const ignoring = z.looseObject({ name }).transform(({ name }) => ({ name }));
  expect(await echo(ignoring)).toEqual({ name: "Ada" });
});
