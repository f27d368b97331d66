import type { StandardSchema } from "../../../../packages/rpc/src/index.ts";
import type { Build, FieldKind, InputKind } from "./generate-deploys.ts";

/** An object's fields. An array holds the shape of its elements. */
export interface Shape {
  [name: string]: FieldKind | Shape | [Shape];
}

export type Fields = Record<string, unknown>;

interface Issue {
  readonly message: string;
  readonly path: (string | number)[];
}

/** Returns the shape of the rows of a build's tables. */
export function getRowShape({ fields }: Build): Shape {
  const [address, line]: [Shape, Shape] = [{}, { id: "required" }];
  const row: Shape = { email: "required", team: "required", format: "number" };
  for (const [path, kind] of Object.entries(fields)) {
    const [first = "", nested] = path.split(".");
    if (nested === undefined) row[first] = kind;
    else (first === "lines" ? line : address)[nested] = kind;
  }
  return { ...row, address, lines: [line] };
}

/** Returns the shape of the input of a job or a timer. */
export const getInputShape = (kind: InputKind): Shape => ({
  number: "number",
  ...(kind !== "unknown" && { note: kind }),
});

/** Creates a schema that behaves like zod's `object()` or `strictObject()`. */
export function createSchema(shape: Shape, isStrict: boolean): StandardSchema<Fields, Fields> {
  let generated = 0;
  const generate = (): string => `g${generated++}`;
  const validate = (input: unknown) => {
    const issues: Issue[] = [];
    const value = parse(shape, input, [], { isStrict, issues, generate }) as Fields;
    // Like Valibot, it returns the output so far beside the issues.
    return issues.length > 0 ? { issues, value } : { value };
  };
  // The hash of a schema covers its own properties.
  const properties = { shape, isStrict };
  return { ...properties, "~standard": { version: 1, validate } };
}

/**
 * Creates a schema that adds the defaults of `shape`, and accepts any row. The store keeps the rows
 * that an edited schema rejects, so the `from` of a generated migration must be this loose.
 */
export function createDefaultsSchema(shape: Shape): StandardSchema<Fields, Fields> {
  let generated = 0;
  const fill = (field: Shape[string], input: unknown): unknown => {
    if (field === "default") return input ?? "<default>";
    if (field === "generated") return input ?? `f${generated++}`;
    if (typeof field === "string") return input;
    if (Array.isArray(field)) return (input as unknown[]).map((item) => fill(field[0], item));
    const output = { ...(input as Fields) };
    for (const [name, child] of Object.entries(field)) {
      const value = fill(child, output[name]);
      if (value !== undefined) output[name] = value;
    }
    return output;
  };
  const validate = (input: unknown) => ({ value: fill(shape, input) as Fields });
  const properties = { shape };
  return { ...properties, "~standard": { version: 1, validate } };
}

function parse(
  shape: Shape[string],
  input: unknown,
  path: Issue["path"],
  context: { readonly isStrict: boolean; readonly issues: Issue[]; generate(): string },
): unknown {
  const fail = (message: string): undefined => void context.issues.push({ message, path });
  if (typeof shape === "string") {
    if (input === undefined && shape === "generated") return context.generate();
    if (input === undefined && shape !== "required")
      return shape === "default" ? "<default>" : undefined;
    const type = shape === "number" ? "number" : "string";
    return typeof input === type ? input : fail(`Expected ${type}, received ${typeof input}`);
  }
  if (Array.isArray(shape))
    return Array.isArray(input)
      ? input.map((item, index) => parse(shape[0], item, [...path, index], context))
      : fail("Expected array");
  if (typeof input !== "object" || input === null) return fail("Expected object");
  const output: Fields = {};
  for (const [name, field] of Object.entries(shape)) {
    const value = parse(field, (input as Fields)[name], [...path, name], context);
    if (value !== undefined) output[name] = value;
  }
  const unknown = Object.keys(input).filter((name) => !(name in shape));
  if (context.isStrict && unknown.length > 0) fail(`Unrecognized keys: "${unknown.join('", "')}"`);
  return output;
}

/** Returns the name of a field with a default that `value` lacks, at any depth. */
export function findMissingDefault(shape: Shape, value: Fields): string | undefined {
  return Object.keys(shape).find((name) => {
    const [field, child] = [shape[name] as Shape[string], value[name]];
    if (typeof field === "string") return /default|generated/.test(field) && child === undefined;
    if (!Array.isArray(field)) return findMissingDefault(field, child as Fields);
    return (child as Fields[]).some((item) => findMissingDefault(field[0], item));
  });
}

/** Copies the fields that `shape` knows, as a handler does that builds a row field by field. */
export function pickKnown(shape: Shape[string], value: unknown): unknown {
  if (typeof shape === "string") return value;
  if (Array.isArray(shape)) return (value as unknown[]).map((item) => pickKnown(shape[0], item));
  const known = Object.entries(value as Fields).filter(([name]) => name in shape);
  return Object.fromEntries(known.map(([name, one]) => [name, pickKnown(shape[name] ?? {}, one)]));
}

/** Copies a value, and replaces the fields that are missing or have another type. */
export function repair(shape: Shape[string], value: unknown): unknown {
  if (typeof shape === "string") {
    const valid = createField(shape, 0);
    return typeof value === typeof valid ? value : valid;
  }
  if (Array.isArray(shape)) return (value as unknown[]).map((item) => repair(shape[0], item));
  const fields = { ...(value as Fields) };
  for (const [name, field] of Object.entries(shape))
    if (name in fields || field === "required") fields[name] = repair(field, fields[name]);
  return fields;
}

/** Creates a value that has every field of `shape`, except for optional ones. */
export function createValue(shape: Shape, number: number): Fields {
  const fields: Fields = {};
  for (const [name, field] of Object.entries(shape))
    if (Array.isArray(field))
      fields[name] = [0, 1].map((i) => createValue(field[0], 2 * number + i));
    else if (typeof field !== "string") fields[name] = createValue(field, number);
    else if (field !== "optional" || number % 3 > 0) fields[name] = createField(field, number);
  return fields;
}

export const createField = (kind: FieldKind, number: number): string | number =>
  kind === "number" ? number : `<v${number}>`;
