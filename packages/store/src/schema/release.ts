import { createHash } from "node:crypto";
import type { Handler, StoreDefinition } from "../definition/definition.js";
import type { JobDefinition } from "../definition/jobs.js";

/** Identifies the code of a node. */
export interface Release {
  readonly version: number;
  /** The definition's `release`. */
  readonly number: number;
  /** A hash of the definition's handlers, schemas and tables. See {@link getRelease}. */
  readonly fingerprint: string;
}

/**
 * The release that a caller sends with its calls. Only nodes send a fingerprint: a remote client is
 * built separately, so its hash would not match that of any node.
 */
export type CallerRelease = { readonly [Key in keyof Release]?: Release[Key] | undefined };

/** Whether a decoded value is a {@link CallerRelease}, or undefined. */
export function isCallerRelease(value: unknown): boolean {
  const { version = 1, number = 0, fingerprint = "" } = Object(value);
  return (
    value !== null &&
    [version, number].every(Number.isSafeInteger) &&
    typeof fingerprint === "string" &&
    fingerprint.length <= 64
  );
}

/** Hashes the tables, handler sources and schemas of a definition and its modules. */
export function getRelease(definition: StoreDefinition): Release {
  const { version, release: number, tables, commands, queries, jobs, migrations } = definition;
  const handlers = [commands, queries, jobs, migrations].map((part) =>
    Object.keys(part)
      .sort()
      .map((name) => [name, describeHandler(Reflect.get(part, name))]),
  );
  const settings = [version, number, definition.minCallerVersion];
  const onElected = definition.onElected.map(String);
  const declarations = Object.entries(tables)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { schema, ttlMs, indexes }]) => [
      name,
      schema && describeSchema(schema),
      ttlMs,
      indexes,
    ]);
  const text = JSON.stringify([settings, declarations, handlers, onElected]);
  const fingerprint = createHash("sha256").update(text).digest("hex").slice(0, 16);
  return { version, number, fingerprint };
}

function describeHandler(handler: Handler<never> | JobDefinition): unknown[] {
  if (typeof handler === "function") return [String(handler)];
  const { run, input, ...settings } = handler;
  return [String(run), input && describeSchema(input), settings];
}

/** Uses Standard JSON Schema if the library has it, and otherwise the schema's own properties. */
function describeSchema(schema: { readonly "~standard": object }): string {
  const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } };
  const { jsonSchema } = Object(schema["~standard"]);
  for (const describe of [() => jsonSchema.input(options), () => ({ ...schema })]) {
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
  return JSON.stringify(root, (key, value) => {
    // Leave default values out of the fingerprint. One that is the current time or a random ID
    // would give the same code a different fingerprint in each process.
    if (key === "default" || key === "defaultValue") return true;
    if (typeof value === "function" || typeof value === "bigint" || value instanceof RegExp)
      return String(value);
    if (typeof value !== "object" || value === null) return value;
    if (seen.has(value)) return seen.get(value);
    seen.set(value, seen.size);
    return value;
  });
}
