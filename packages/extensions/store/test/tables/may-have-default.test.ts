import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import { mayHaveDefault } from "../../src/data/tables/may-have-default.ts";
import type { StandardSchema } from "../../src/index.ts";

const fill = <Row extends object>(row: Row) => ({ role: "user", ...row });
const text = z.string().optional();
const user = z.string().default("user");
const zod = z.object({ role: text });
const valibot = v.object({ role: v.optional(v.string()) });
const valibotUser = v.object({ role: v.optional(v.string(), "user") });
const ark = type({ "role?": "string" });
const tree = z.object({
  role: text,
  get next() {
    return tree.optional();
  },
});

/** Each case has a row that gains the role "user". */
const filling: [name: string, schema: StandardSchema, field?: string, row?: object][] = [
  ["Zod's default", z.object({ role: user })],
  ["a default in a partial object", z.object({ role: user }).partial()],
  ["prefault", z.object({ role: z.string().prefault("user") })],
  ["catch", z.object({ role: z.string().catch("user") })],
  ["preprocess", z.preprocess((row) => fill(row as object), zod)],
  ["a transform of the row", zod.transform(fill)],
  ["a transform that is piped", zod.transform(fill).pipe(zod as never)],
  ["overwrite", zod.overwrite(fill)],
  ["a variant of a union", z.union([z.object({ a: z.int() }), z.object({ role: user })])],
  ["an intersection", zod.and(z.object({ role: user }))],
  ["a lazy schema", z.lazy(() => z.object({ role: user }))],
  ["the default of a parent", z.object({ a: zod.default({ role: "user" }) }), "a.role"],
  ["catchall", z.object({}).catchall(z.object({ role: user })), "a.role", { a: {} }],
  ["an item", z.object({ a: z.array(z.object({ role: user })) }), "a[].role", { a: [{}] }],
  ["Zod 3's default", z3.object({ role: z3.string().default("user") })],
  ["Zod 3's transform", z3.object({}).transform(fill)],
  ["Valibot's default", valibotUser],
  ["fallback", v.object({ role: v.fallback(v.string(), "user") })],
  ["a second schema in a pipe", v.pipe(valibot, valibotUser)],
  ["a nested pipe", v.pipe(v.pipe(valibot, v.transform(fill)), v.readonly())],
  [
    "mapItems",
    v.object({ a: v.pipe(v.array(valibot), v.mapItems(fill)) }),
    "a[].role",
    { a: [{}] },
  ],
  ["ArkType's default", type({ role: "string = 'user'" })],
  ["a morph", ark.pipe(fill)],
  ["a morph with an output type", ark.pipe(fill, ark)],
  ["a nested morph", type({ a: ark.pipe(fill).array() }), "a[].role", { a: [{}] }],
  ["an index signature", type({ "[string]": { role: "string = 'user'" } }), "a.role", { a: {} }],
  ["another library", { "~standard": { version: 1, validate: () => ({ value: fill({}) }) } }],
];

describe("mayHaveDefault", () => {
  it.each(filling)("is true for %s", (_, schema, field = "role", row = {}) => {
    expect(JSON.stringify(schema["~standard"].validate(row))).toContain('"role":"user"');
    expect(mayHaveDefault(schema, field)).toBe(true);
  });

  it.each<[string, StandardSchema]>([
    ["role", z.strictObject({ role: z.string().trim().refine(Boolean).nullish(), other: user })],
    ["role", z.object({ role: z.enum(["a"]).nullable().default(null) })],
    ["role", z.union([zod, z.looseObject({ at: z.date() })])],
    ["at", z.object({ at: z.date().optional() })],
    ["next.next.role", tree],
    ["role", zod.refine(Boolean).superRefine(() => undefined)],
    ["role", z3.object({ role: z3.string().nullish() }).refine(Boolean)],
    [
      "role",
      v.pipe(
        valibot,
        v.check(() => true),
      ),
    ],
    ["role", type({ "role?": "string", other: "string = 'user'" }).narrow(() => true)],
    ["a[].role", z.object({ a: z.array(zod).max(9).optional(), role: user })],
    ["lazy", v.object({ lazy: v.nullish(v.pipe(v.string(), v.trim())), default: valibotUser })],
    ["role", v.object({ role: v.optional(v.nullable(v.picklist(["default"])), null) })],
    ["a[].role", v.object({ a: v.optional(v.pipe(v.array(valibot), v.maxLength(9))) })],
    ["role", type({ "role?": "string.trim", other: "string = 'user'", at: "Date" })],
    ["a[].role", type({ "a?": ark.array() }).or({ b: "number" })],
    ["tags[]", type({ "tags?": "string[]" })],
  ])("is false for a plain field %s (%#)", (field, schema) => {
    expect(mayHaveDefault(schema, field)).toBe(false);
  });
});
