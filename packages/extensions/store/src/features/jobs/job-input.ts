import { formatValue } from "@octopii/common";
import { containsTemporal, hasFields, isSameValue } from "@octopii/machine-common";
import { decodeValue, encodeValue, isStorable } from "../../data/encoding/values.ts";
import { hashSchema } from "../../data/tables/hash-schema.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import { StoreError } from "../../definition/errors.ts";
import type { JobDefinition } from "../../definition/jobs.ts";
import { validate } from "../../definition/validate.ts";
import { type CallerRelease, formatRelease } from "../../schema/release.ts";

// A job's input is decided when it is enqueued: the schema's output is stored, so a generated
// default is the same on every attempt. A worker validates the raw input again, never the output,
// to which a transform must not be applied twice.

/** The job types of a node or a worker, and its release. */
interface Code {
  readonly jobs: ModuleDefinition["jobs"];
  readonly release: CallerRelease;
}

/**
 * The encoded input of a job. With a schema, it has the schema's hash and the enqueuing release, as
 * `HASH:RELEASE`, and the schema's output if that differs. `isPartial` says that the output lacks
 * parts that cannot be stored.
 */
export type StoredInput =
  | Uint8Array
  | readonly [raw: Uint8Array, origin: string, output?: Uint8Array | null, isPartial?: boolean];

const toParts = (stored: StoredInput): Exclude<StoredInput, Uint8Array> =>
  stored instanceof Uint8Array ? [stored, ""] : stored;

export function getInputBytes(stored: StoredInput): number {
  const [raw, , output] = toParts(stored);
  return raw.length + (output?.length ?? 0);
}

/** Returns the input as `jobs.get()` shows it. */
export function decodeJobInput(stored: StoredInput): unknown {
  const [raw, , output] = toParts(stored);
  return decodeValue(output ?? raw);
}

/** @throws {StoreError} `UNKNOWN_NAME`, `INVALID_INPUT` or `INVALID_VALUE`. */
export function encodeJobInput(code: Code, name: string, input: unknown): StoredInput {
  const { schema, hash } = findSchema(code, name);
  const subject = `The input of ${name}`;
  // Encode first, because a schema may change its argument in place.
  const bytes = encodeValue(input, subject);
  if (schema === undefined) return bytes;
  const raw = decodeValue(bytes);
  const whole = validate(`Job ${name}`, schema, input);
  if (isSameValue(whole, raw)) return [bytes, hash];
  const output = toStorable(whole, raw);
  const encoded = isSameValue(output, raw) ? null : encodeValue(output, subject);
  return [bytes, hash, encoded, !isSameValue(output, whole)];
}

/**
 * Returns the input that the handler of this definition receives.
 * @throws {StoreError} `UNKNOWN_NAME` or `INVALID_INPUT` if the definition does not accept the job.
 */
export function readJobInput(code: Code, name: string, stored: StoredInput): unknown {
  const { schema, hash } = findSchema(code, name);
  const decided = decodeJobInput(stored);
  if (schema === undefined) return decided;
  const [raw, origin, , isPartial] = toParts(stored);
  if (origin === hash && !isPartial) return decided;
  const isSameSchema = origin.split(":")[0] === hash.split(":")[0];
  let own: unknown;
  try {
    own = validate(`Job ${name}`, schema, decodeValue(raw));
  } catch (error) {
    // The schema has accepted this input before. A refinement may depend on the time.
    if (isSameSchema && !isPartial) return decided;
    throw error;
  }
  if (isSameSchema && isPartial) return addUnstorable(decided, own);
  // The hash does not cover transforms, so another release may expect other types from them.
  if (isSameSchema && hasSameShape(decided, own)) return decided;
  return keepGenerated(decided, own, decodeValue(raw), isSameSchema);
}

function findSchema({ jobs, release }: Code, name: string) {
  const job: JobDefinition | undefined = typeof name === "string" ? jobs[name] : undefined;
  if (job === undefined) throw createUnknownJobError(name);
  if (typeof job === "function") return { schema: undefined, hash: "" };
  return {
    schema: job.input,
    hash: `${hashSchema(job.input).slice(0, 8)}:${formatRelease(release)}`,
  };
}

function classifyValue(value: unknown): "plain" | "temporal" | "unstorable" {
  if (!isStorable(value)) return "unstorable";
  return containsTemporal(value) ? "temporal" : "plain";
}

/**
 * Replaces each part that cannot be stored, such as a URL, by the raw input at that path. A
 * Temporal value that the schema has made of plain data is replaced too, as in the jobs that
 * earlier releases have stored, so that {@link addUnstorable} reads all jobs by one rule.
 */
function toStorable(output: unknown, raw: unknown): unknown {
  const kind = classifyValue(output);
  if (kind === "plain") return output;
  if (
    kind === "temporal" &&
    (raw === undefined || raw === null || classifyValue(raw) === "temporal")
  )
    return output;
  const convert = (item: unknown, key: string | number) => toStorable(item, getPart(raw, key));
  return hasFields(output) ? mapParts(output, convert) : raw;
}

/** Returns the stored output, with the parts of `own` that could not be stored. */
function addUnstorable(stored: unknown, own: unknown): unknown {
  const kind = classifyValue(own);
  if (stored !== undefined && kind === "plain") return stored;
  if (kind === "temporal" && !hasFields(own) && classifyValue(stored) === "temporal") return stored;
  return mapParts(own, (item, key) => addUnstorable(getPart(stored, key), item));
}

/** Copies an array or a plain object with converted parts, and returns any other value as it is. */
function mapParts(
  value: unknown,
  convert: (item: unknown, key: string | number) => unknown,
): unknown {
  if (Array.isArray(value)) return value.map(convert);
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, convert(item, key)]));
}

/** Whether two values have the same fields and types. Arrays may differ in length. */
function hasSameShape(stored: unknown, own: unknown): boolean {
  if (Array.isArray(stored) && Array.isArray(own))
    return stored.slice(0, own.length).every((item, index) => hasSameShape(item, own[index]));
  if (!isRecord(stored) || !isRecord(own)) return hasSameType(stored, own);
  return Object.keys({ ...stored, ...own }).every((key) => hasSameShape(stored[key], own[key]));
}

const hasSameType = (stored: unknown, own: unknown): boolean =>
  stored === own || (getKind(stored) === getKind(own) && isStorable(own));

/**
 * Returns the output of the worker's own schema, with the values that the enqueuing schema has
 * generated. It takes nothing else from the stored output, so that it cannot mix two conversions.
 */
function keepGenerated(
  stored: unknown,
  own: unknown,
  raw: unknown,
  isSameSchema: boolean,
): unknown {
  if (stored === undefined) return own;
  const isGenerated = raw === undefined || (raw === null && stored !== null);
  // A default of the same schema has no new fields to add.
  if (isGenerated && isSameSchema && isStorable(own)) return stored;
  if (!hasFields(own)) return isGenerated && hasSameType(stored, own) ? stored : own;
  return mapParts(own, (item, key) => {
    const [storedItem, rawItem] = [getPart(stored, key), getPart(raw, key)];
    // Either schema may have reordered an array, so compare the fields that the caller passed.
    const passed = Object.keys(rawItem ?? {}).filter((name) => getPart(rawItem, name) !== null);
    const isMoved =
      Array.isArray(own) &&
      passed.some((name) => isChanged(getPart(storedItem, name), getPart(item, name)));
    return isMoved ? item : keepGenerated(storedItem, item, rawItem, isSameSchema);
  });
}

const isChanged = (stored: unknown, own: unknown): boolean =>
  !hasFields(own) && hasSameType(stored, own) && !isSameValue(stored, own);

const getPart = (value: unknown, key: string | number): unknown =>
  hasFields(value) && Object.hasOwn(value, key) ? value[key] : undefined;

const getKind = (value: unknown): string => Object.prototype.toString.call(value);

const isRecord = (value: unknown): value is Record<string, unknown> =>
  hasFields(value) && !Array.isArray(value);

export const createUnknownJobError = (name: unknown): StoreError =>
  new StoreError(
    "OCTOPII_UNKNOWN_NAME",
    `The leader's code has no job named ${formatValue(name)}. Add it to the store's jobs, or finish deploying it.`,
  );
