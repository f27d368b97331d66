import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { isObject, objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";

type HashSchema = (schema: StandardSchema | undefined) => string;

/** Describing a schema can take milliseconds, and each job needs the hash, so this caches it. */
function hashOnce(describe: (schema: StandardSchema) => string): HashSchema {
  const hashes = new WeakMap<StandardSchema, string>();
  return (schema) => {
    if (schema === undefined) return "";
    return hashes.getOrInsertComputed(schema, () => hash("sha256", describe(schema)).slice(0, 16));
  };
}

/**
 * Returns a hash of a schema's structure, or "" without a schema. It leaves out functions, such as
 * refinements, so that it is the same in every bundle.
 */
export const hashSchema: HashSchema = hashOnce(describeSchema);

/**
 * Like {@link hashSchema}, for a table. It also changes if an optional field gets a default, which
 * some libraries show only in the output's structure, or in a property that was undefined.
 */
export const hashRowSchema: HashSchema = hashOnce(
  (schema) => describeSchema(schema, "input", true) + describeSchema(schema, "output", true),
);

/** Whether a schema shows nothing but its function, so that its hash never changes. */
export const isOpaque = (schema: StandardSchema): boolean =>
  !("jsonSchema" in schema["~standard"]) && Object.keys(schema).length <= 1;

const defaultedFields = new WeakMap<StandardSchema, Map<string, boolean>>();

/** Whether a schema may fill an indexed field. False only if its structure shows no default. */
export function mayHaveDefault(schema: StandardSchema, field: string): boolean {
  const known = defaultedFields.getOrInsertComputed(schema, () => new Map());
  return known.getOrInsertComputed(field, () => {
    const names = field.replace("[]", "").split(".");
    try {
      const { entries, ...rest } = objectOrEmpty(schema);
      // Valibot has no JSON Schema, but its schemas are plain data.
      if (isObject(entries))
        return /default|fallback|transform|lazy/.test(
          stringify([rest, entries[names[0] as string]], true),
        );
      const [input, output] = ["input", "output"].map((side) =>
        listRequired(toJsonSchema(schema, side), names),
      );
      // A field with a default is optional in the input, and required in the output.
      return input?.length === 0 || !isDeepStrictEqual(input, output);
    } catch {
      return true;
    }
  });
}

/**
 * Returns whether each property of a JSON Schema with one of these names is required. One with the
 * default null always counts as required, because that default moves no entry of an index.
 */
function listRequired(jsonSchema: unknown, names: readonly string[]): boolean[] {
  const found: boolean[] = [];
  JSON.stringify(jsonSchema, (_key, part) => {
    for (const name of names) {
      const property = part?.properties?.[name];
      if (property) found.push(property.default === null || part.required?.includes(name) === true);
    }
    return part;
  });
  return found;
}

/** @throws if the library cannot produce Standard JSON Schema. */
function toJsonSchema(schema: StandardSchema, side: string): unknown {
  const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } };
  const { jsonSchema } = objectOrEmpty(schema["~standard"]);
  return (objectOrEmpty(jsonSchema)[side] as (options: object) => unknown).call(
    jsonSchema,
    options,
  );
}

/** Uses Standard JSON Schema if the library has it, and otherwise the schema's own properties. */
function describeSchema(schema: StandardSchema, side = "input", omitsUndefined = false): string {
  for (const describe of [() => toJsonSchema(schema, side), () => ({ ...schema })]) {
    try {
      return stringify(describe(), omitsUndefined);
    } catch {
      // The library cannot describe this schema.
    }
  }
  return "";
}

function stringify(root: unknown, omitsUndefined: boolean): string {
  const seen = new Map<unknown, number>();
  const fieldLists = new Set<unknown>();
  return JSON.stringify(root, function (this: unknown, key, value) {
    if (value === undefined && omitsUndefined) return undefined;
    // In a list of fields, a key is the name of an application's field, which may be "default".
    const isKeyword = !fieldLists.has(this);
    if (isKeyword && ["properties", "entries", "shape"].includes(key)) fieldLists.add(value);
    // Leave default values out of the hash. One that is the current time or a random ID
    // would give the same code a different hash in each process.
    if (isKeyword && (key === "default" || key === "defaultValue")) return true;
    if (typeof value === "bigint" || value instanceof RegExp) return String(value);
    if (typeof value !== "object" || value === null) return value;
    if (seen.has(value)) return seen.get(value);
    seen.set(value, seen.size);
    return value;
  });
}
