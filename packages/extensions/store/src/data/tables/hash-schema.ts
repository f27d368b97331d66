import { hash } from "node:crypto";
import { objectOrEmpty } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { describeStructure } from "./describe-structure.ts";

/** Describing a schema can take milliseconds, and each job needs the hash, so these cache it. */
const hashes = new WeakMap<StandardSchema, string>();
const rowHashes = new WeakMap<StandardSchema, { hash: string; hasFunction: boolean }>();

const digest = (text: string): string => hash("sha256", text).slice(0, 16);

/**
 * Returns a hash of a schema's structure, or "" without a schema. It leaves out functions, such as
 * refinements, so that it is the same in every bundle. Jobs store it, so it must not change.
 */
export const hashSchema = (schema: StandardSchema | undefined): string =>
  schema ? hashes.getOrInsertComputed(schema, () => digest(describeSchema(schema))) : "";

/**
 * Identifies a table's schema, and so the defaults that its rows need. No hash can see an edit of a
 * function, or of the code that it calls. A schema with one therefore differs in each release.
 */
export function hashRowSchema(schema: StandardSchema, release = 0): string {
  const known = rowHashes.getOrInsertComputed(schema, () => {
    const { text = describeSchema(schema), hasFunction = true } = describeStructure(schema) ?? {};
    return { hash: digest(text), hasFunction };
  });
  return known.hasFunction ? `${known.hash} ${release}` : known.hash;
}

/** @throws if the library cannot produce Standard JSON Schema. */
function toJsonSchema(schema: StandardSchema): unknown {
  const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } };
  const { jsonSchema } = objectOrEmpty(schema["~standard"]);
  return (objectOrEmpty(jsonSchema).input as (options: object) => unknown).call(
    jsonSchema,
    options,
  );
}

/** Uses Standard JSON Schema if the library has it, and otherwise the schema's own properties. */
function describeSchema(schema: StandardSchema): string {
  for (const describe of [() => toJsonSchema(schema), () => ({ ...schema })]) {
    try {
      return stringify(describe());
    } catch {
      // The library cannot describe this schema.
    }
  }
  return "";
}

function stringify(root: unknown): string {
  const seen = new Map<unknown, number>();
  const fieldLists = new Set<unknown>();
  return JSON.stringify(root, function (this: unknown, key, value) {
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
