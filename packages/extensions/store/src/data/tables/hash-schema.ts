import { hash } from "node:crypto";
import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { cacheKeys, listFillers } from "./list-fillers.ts";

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
 * refinements, so that it is the same in every bundle. Jobs store it, so it must not change.
 */
export const hashSchema: HashSchema = hashOnce(describeSchema);

/**
 * Like {@link hashSchema}, for a table. It also changes if an optional field gets a default, which
 * some libraries show only in the output's structure, in a property that was undefined, or in a
 * part that they do not describe.
 */
export const hashRowSchema: HashSchema = hashOnce(
  (schema) =>
    describeSchema(schema, "input", true) +
    describeSchema(schema, "output", true) +
    listFillers(schema).join(),
);

/** Whether a schema shows nothing but its function, so that its hash never changes. */
export const isOpaque = (schema: StandardSchema): boolean =>
  !("jsonSchema" in schema["~standard"]) && Object.keys(schema).length <= 1;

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
function describeSchema(schema: StandardSchema, side = "input", isForRows = false): string {
  for (const describe of [() => toJsonSchema(schema, side), () => ({ ...schema })]) {
    try {
      return stringify(describe(), isForRows);
    } catch {
      // The library cannot describe this schema.
    }
  }
  return "";
}

function stringify(root: unknown, isForRows: boolean): string {
  const seen = new Map<unknown, number>();
  const fieldLists = new Set<unknown>();
  return JSON.stringify(root, function (this: unknown, key, value) {
    // Valibot has `default: undefined` without a default, which must not count as one below.
    if (isForRows && value === undefined) return undefined;
    // In a list of fields, a key is the name of an application's field, which may be "default".
    const isKeyword = !fieldLists.has(this);
    if (isForRows && isKeyword && cacheKeys.includes(key)) return undefined;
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
