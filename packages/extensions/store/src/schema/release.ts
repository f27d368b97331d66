import { createHash } from "node:crypto";
import type { StandardSchema } from "@octopii/rpc";
import type { Handler, StoreDefinition } from "../definition/definition.js";
import type { JobDefinition } from "../definition/jobs.js";

/** Identifies the code of a node. */
export interface Release {
  readonly version: number;
  /** The definition's `release`. */
  readonly number: number;
  /** Equal for code that counts as the same release. See {@link getRelease}. */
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

/**
 * Identifies a definition by its `release`. Without one, hashes its tables, schemas and handler
 * sources. That hash is a guess, because a bundler can change the text of the same source.
 * @param ignoresText - Leaves the sources out, to compare code that different tools have compiled.
 */
export function getRelease(definition: StoreDefinition, ignoresText = false): Release {
  const { version, release: number, tables, commands, queries, jobs, migrations } = definition;
  if (number > 0) return { version, number, fingerprint: `${version}-${number}` };
  const getText = ignoresText ? () => "" : String;
  const handlers = [commands, queries, jobs, migrations].map((part) =>
    Object.keys(part)
      .sort()
      .map((name) => [name, describeHandler(Reflect.get(part, name), getText)]),
  );
  const settings = [version, definition.minCallerVersion, definition.settings];
  const onElected = definition.onElected.map(getText);
  const declarations = Object.entries(tables)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { schema, ttlMs, indexes }]) => [name, hashSchema(schema), ttlMs, indexes]);
  const text = JSON.stringify([settings, declarations, handlers, onElected]);
  return { version, number, fingerprint: hash(text) };
}

const hash = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 16);

function describeHandler(
  handler: Handler<never> | JobDefinition,
  getText: (run: unknown) => string,
): unknown[] {
  if (typeof handler === "function") return [getText(handler)];
  const { run, input, ...settings } = handler;
  return [getText(run), hashSchema(input), settings];
}

/** Describing a schema can take milliseconds, and a node needs each hash twice. */
const schemaHashes = new WeakMap<StandardSchema, string>();

/**
 * Returns a hash of a schema's structure, or "" without a schema. It leaves out functions, such as
 * refinements, so that it is the same in every bundle.
 */
export function hashSchema(schema: StandardSchema | undefined): string {
  if (schema === undefined) return "";
  if (!schemaHashes.has(schema)) schemaHashes.set(schema, hash(describeSchema(schema)));
  return schemaHashes.get(schema) as string;
}

const jobHashes = new WeakMap<object, string>();

/** Returns a hash of a job's input schema, then a colon, then a hash of its handler's text. */
export function hashJob(job: Exclude<JobDefinition, (...args: never[]) => unknown>): string {
  if (!jobHashes.has(job))
    jobHashes.set(job, `${hashSchema(job.input).slice(0, 8)}:${hash(String(job.run)).slice(0, 8)}`);
  return jobHashes.get(job) as string;
}

/** Uses Standard JSON Schema if the library has it, and otherwise the schema's own properties. */
function describeSchema(schema: StandardSchema): string {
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
  const fieldLists = new Set<unknown>();
  return JSON.stringify(root, function (this: unknown, key, value) {
    // In a list of fields, a key is the name of an application's field, which may be "default".
    const isKeyword = !fieldLists.has(this);
    if (isKeyword && ["properties", "entries", "shape"].includes(key)) fieldLists.add(value);
    // Leave default values out of the fingerprint. One that is the current time or a random ID
    // would give the same code a different fingerprint in each process.
    if (isKeyword && (key === "default" || key === "defaultValue")) return true;
    if (typeof value === "bigint" || value instanceof RegExp) return String(value);
    if (typeof value !== "object" || value === null) return value;
    if (seen.has(value)) return seen.get(value);
    seen.set(value, seen.size);
    return value;
  });
}
