import { isDeepStrictEqual } from "node:util";
import { formatValue } from "@octopii/common";
import { decodeValue, encodeValue } from "../../data/encoding/values.js";
import type { ModuleDefinition } from "../../definition/definition.js";
import { StoreError } from "../../definition/errors.js";
import type { JobDefinition } from "../../definition/jobs.js";
import { validate } from "../../definition/validate.js";

// A job's input is decided when it is enqueued: the schema's output is stored, so a generated
// default is the same on every attempt. A worker validates the raw input again, never the output,
// to which a transform must not be applied twice.

type Jobs = ModuleDefinition["jobs"];
type Fields = Record<string, unknown>;

/** The encoded input of a job. The schema's output is stored only if it differs. */
export type StoredInput = Uint8Array | readonly [raw: Uint8Array, output: Uint8Array];

const getRaw = (stored: StoredInput) => (stored instanceof Uint8Array ? stored : stored[0]);
const getOutput = (stored: StoredInput) => (stored instanceof Uint8Array ? stored : stored[1]);

export const getInputBytes = (stored: StoredInput): number =>
  stored instanceof Uint8Array ? stored.length : stored[0].length + stored[1].length;

/** Returns the input as `jobs.get()` shows it. */
export const decodeJobInput = (stored: StoredInput): unknown => decodeValue(getOutput(stored));

/** @throws {StoreError} `UNKNOWN_NAME`, `INVALID_INPUT` or `INVALID_VALUE`. */
export function encodeJobInput(jobs: Jobs, name: string, input: unknown): StoredInput {
  const schema = findSchema(jobs, name);
  const subject = `The input of ${name}`;
  // Encode first, because a schema may change its argument in place.
  const bytes = encodeValue(input, subject);
  if (schema === undefined) return bytes;
  const raw = decodeValue(bytes);
  const output = toStorable(validate(`Job ${name}`, schema, input), raw);
  return isDeepStrictEqual(output, raw) ? bytes : [bytes, encodeValue(output, subject)];
}

/**
 * Returns the input that the handler of this definition receives.
 * @throws {StoreError} `UNKNOWN_NAME` or `INVALID_INPUT` if the definition does not accept the job.
 */
export function readJobInput(jobs: Jobs, name: string, stored: StoredInput): unknown {
  const schema = findSchema(jobs, name);
  const decided = decodeJobInput(stored);
  if (schema === undefined) return decided;
  return merge(decided, validate(`Job ${name}`, schema, decodeValue(getRaw(stored))));
}

/** Returns why a definition does not accept a stored job, or undefined if it does. */
export function findJobInputError(jobs: Jobs, name: string, stored: StoredInput): unknown {
  try {
    readJobInput(jobs, name, stored);
    return undefined;
  } catch (error) {
    return error;
  }
}

function findSchema(jobs: Jobs, name: string) {
  const job: JobDefinition | undefined = typeof name === "string" ? jobs[name] : undefined;
  if (job === undefined) throw createUnknownJobError(name);
  return typeof job === "function" ? undefined : job.input;
}

/** Replaces each part that cannot be stored, such as a URL, by the raw input at that path. */
function toStorable(output: unknown, raw: unknown): unknown {
  if (isStorable(output)) return output;
  const convert = (item: unknown, key: string | number) => toStorable(item, Object(raw)[key]);
  if (Array.isArray(output)) return output.map(convert);
  if (!isRecord(output)) return raw;
  return Object.fromEntries(Object.entries(output).map(([key, one]) => [key, convert(one, key)]));
}

/**
 * Returns the stored output, completed from the output of the worker's own schema. That supplies
 * new fields, the parts that cannot be stored, and those whose type the schema has changed.
 */
function merge(stored: unknown, own: unknown): unknown {
  if (own === undefined || own === stored) return stored;
  if (Array.isArray(stored) && Array.isArray(own))
    return stored.map((item, index) => merge(item, own[index]));
  if (isRecord(stored) && isRecord(own)) {
    const fields = new Map(Object.entries(stored));
    for (const [key, one] of Object.entries(own)) fields.set(key, merge(fields.get(key), one));
    return Object.fromEntries(fields);
  }
  return getKind(stored) === getKind(own) && isStorable(own) ? stored : own;
}

const getKind = (value: unknown): string => Object.prototype.toString.call(value);

const isRecord = (value: unknown): value is Fields =>
  Object(value) === value && [Object.prototype, null].includes(Object.getPrototypeOf(value));

function isStorable(value: unknown): boolean {
  try {
    encodeValue(value);
    return true;
  } catch {
    return false;
  }
}

export const createUnknownJobError = (name: unknown): StoreError =>
  new StoreError(
    "OCTOPII_STORE_UNKNOWN_NAME",
    `The leader's code has no job named ${formatValue(name)}. Add it to the store's jobs, or finish deploying it.`,
  );
