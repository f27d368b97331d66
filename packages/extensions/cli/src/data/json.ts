// Converts between stored values and JSON. A value that JSON lacks becomes an object with one key,
// its tag, such as {"$date": "2030-01-01T00:00:00.000Z"}.

import { types } from "node:util";
import { describeCause, parseTemporal, temporalTypes, toTemporalText } from "@octopii/common";
import type { Key } from "@octopii/store";
import { inputError } from "../errors.ts";
import { escapeText, truncate } from "../terminal/text.ts";

/** A value that `JSON.stringify` and `JSON.parse` preserve. */
export type JsonValue = null | boolean | number | string | JsonValue[] | JsonObject;
interface JsonObject {
  [key: string]: JsonValue;
}

interface Tag {
  /** Describes valid content, for error messages. */
  readonly expected: string;
  /** Converts the content of the tag to a value, or returns the symbol `invalid`. */
  readonly read: (content: unknown) => unknown;
}
const invalid = Symbol("invalid");

const typedArrayClasses = [
  Uint8ClampedArray,
  Int8Array,
  Uint16Array,
  Int16Array,
  Uint32Array,
  Int32Array,
  Float16Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
] as unknown as { name: string; from(items: unknown[]): ArrayLike<unknown> }[];

const tags = new Map<string, Tag>([
  ["$undefined", { expected: "true", read: (content) => (content === true ? undefined : invalid) }],
  [
    "$number",
    {
      expected: '"NaN", "Infinity" or "-Infinity"',
      read: readText(/^(NaN|-?Infinity|-0)$/, Number),
    },
  ],
  ["$bigint", { expected: "an integer in quotes", read: readText(/^-?\d{1,2500}$/, BigInt) }],
  ["$date", { expected: 'a date such as "2030-01-31" or "2030-01-31T12:00:00Z"', read: readDate }],
  [
    "$bytes",
    {
      expected: "base64",
      read: (content) => readBase64(content, (bytes) => new Uint8Array(bytes)),
    },
  ],
  ["$buffer", { expected: "base64", read: (content) => readBase64(content, (bytes) => bytes) }],
  [
    "$set",
    {
      expected: "an array",
      read: (items) => (Array.isArray(items) ? new Set(items.map(fromJson)) : invalid),
    },
  ],
  ["$map", { expected: "an array of [key, value] pairs", read: readMap }],
  [
    "$object",
    {
      expected: "an object",
      read: (item) => (isRecord(item) ? mapValues(item, fromJson) : invalid),
    },
  ],
  ...temporalTypes.map((type): [string, Tag] => [
    `$Temporal.${type}`,
    {
      expected: "the result of its toString(), in quotes",
      read: (text) => (typeof text === "string" ? parseTemporal({ type, text }) : invalid),
    },
  ]),
  ...typedArrayClasses.map((Class): [string, Tag] => [
    `$${Class.name}`,
    {
      expected: "an array of elements of that type",
      read: (content) => readTypedArray(Class, content),
    },
  ]),
]);

/** Converts any value that a row can hold. {@link fromJson} restores it. */
export function toJson(value: unknown): JsonValue {
  if (value === undefined) return { $undefined: true };
  if (typeof value === "bigint") return { $bigint: String(value) };
  if (Object.is(value, -0)) return { $number: "-0" };
  if (typeof value === "number" && !Number.isFinite(value)) return { $number: String(value) };
  if (typeof value !== "object" || value === null) return value as JsonValue;
  if (isRecord(value)) return toJsonFields(value);
  if (Array.isArray(value)) return Array.from(value, toJson);
  if (types.isDate(value)) return { $date: value.toISOString() };
  if (Buffer.isBuffer(value)) return { $buffer: value.toString("base64") };
  if (types.isUint8Array(value)) return { $bytes: Buffer.from(value).toString("base64") };
  if (types.isTypedArray(value))
    return { [`$${value[Symbol.toStringTag]}`]: Array.from(value as Iterable<unknown>, toJson) };
  if (types.isSet(value)) return { $set: Array.from(value, toJson) };
  if (types.isMap(value)) return { $map: Array.from(value, toJson) };
  const temporal = toTemporalText(value);
  if (temporal !== undefined) return { [`$Temporal.${temporal.type}`]: temporal.text };
  return toJsonFields(value);
}

/** Whether {@link toJson} would only copy a value. */
function isJson(value: unknown): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return true;
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  // Unlike `every`, `findIndex` also visits the holes of an array.
  if (Array.isArray(value)) return value.findIndex((item) => !isJson(item)) < 0;
  if (!isRecord(value)) return false;
  for (const name in value) if (name[0] === "$" || !isJson(value[name])) return false;
  return true;
}

function toJsonFields(value: object): JsonValue {
  const fields = mapValues(value, toJson);
  return findTag(fields) === undefined ? fields : { $object: fields };
}

/**
 * Converts parsed JSON to the value that it stands for.
 * @throws {CliError} `INVALID_INPUT` if the content of a tag is invalid.
 * @throws {RangeError} if it is not the text of a Temporal value.
 */
export function fromJson(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(fromJson);
  if (!isRecord(json)) return json;
  const name = findTag(json);
  if (name === undefined) return mapValues(json, fromJson);
  const { expected, read } = tags.get(name) as Tag;
  const value = read(json[name]);
  if (value !== invalid) return value;
  const shown = escapeText(JSON.stringify(json[name]).slice(0, 60));
  throw inputError(`${name} must be ${expected}, but it is ${shown}.`);
}

const shellAdvice = `, which a shell keeps only inside single quotes: '"ada"'`;

/** Adapts an error message of {@link parseValue} to text from a file or a form. */
export const removeShellAdvice = (message: string): string => message.replace(shellAdvice, "");

/**
 * Parses JSON text with tags.
 * @param subject - Starts the error message, such as "The value".
 * @param hasTags - False for JSON of another program, in which no object stands for another type.
 * @throws {CliError} `INVALID_INPUT`.
 */
export function parseValue(text: string, subject = "The value", hasTags = true): unknown {
  try {
    const json: unknown = JSON.parse(text);
    validateNumbers(text);
    return hasTags && mayHaveTags(text) ? fromJson(json) : json;
  } catch (cause) {
    const reason = escapeText(describeCause(cause)).replace(/\.$/, "");
    const hint =
      cause instanceof SyntaxError
        ? ` Remove any comment or trailing comma, and put text and field names in double quotes${shellAdvice}.`
        : "";
    throw inputError(`${subject} is not valid JSON: ${reason}.${hint}`, { cause });
  }
}

/**
 * False if no field name in the JSON text starts with `$`, so that its value needs no conversion.
 */
export const mayHaveTags = (json: string): boolean => /"(\$|\\u0024)/.test(json);

/**
 * Throws if `JSON.parse` would silently change a number in the text. It rounds long integers, such
 * as 64-bit IDs, and turns 1e999 into Infinity.
 */
function validateNumbers(json: string): void {
  if (!/\d[\d.]{15}|\de[+-]?\d{3}/i.test(json)) return;
  for (const [token] of json.replace(/\\./g, "").matchAll(/"[^"]*"|\d[\d.eE+-]*/g)) {
    if (token[0] === '"' || isNumeral(token)) continue;
    const number = Number(token);
    if (number < Infinity && isSameNumber(token, number)) continue;
    throw new RangeError(
      `${token.slice(0, 40)} would be stored as ${number}. Write it as a string, or as the tag {"$bigint":"DIGITS"}`,
    );
  }
}

/** Whether `token` is `number` as a program prints it, possibly with more digits than it needs. */
function isSameNumber(token: string, number: number): boolean {
  const hasExponent = /e/i.test(token);
  if (/^(\d+|\d{1,19}\.0*)$/.test(token))
    return BigInt(token.replace(/\..*/, "")) === BigInt(number);
  if (hasExponent && number > Number.MAX_SAFE_INTEGER) return true;
  const getDigits = (text: string): string => text.replace(/e.*|\./gi, "").replace(/^0+/, "");
  const given = getDigits(token).replace(/0+$/, "").slice(0, 100);
  if (given === "" || given === getDigits(String(number))) return true;
  const error = BigInt(getDigits(number.toExponential(given.length - 1))) - BigInt(given);
  if (given.length <= 17 || given.length > 20) return error === 0n;
  // SQLite prints up to 20 digits. Its relative error is below 3e-19, or more with large exponents.
  return Math.abs(Number(error)) / Number(given) < (hasExponent ? 5e-17 : 3e-19);
}

/**
 * Parses a key that a person typed: `42` is a number, `"42"` and `ada` are strings, and `["a",1]`
 * is a tuple. Digits that a number would change, such as `007`, are a string.
 * @throws {CliError} `INVALID_INPUT` if the text starts like JSON but is not a key.
 */
export function parseKey(text: string): Key {
  if (!/^["[{]/.test(text)) return isNumeral(text) ? Number(text) : text;
  const key = parseValue(text, "The key");
  if (isKey(key)) return key;
  throw inputError(
    `${escapeText(text)} is not a key. Use a string, a number, or an array of those.`,
  );
}

/** Whether a value has the type of a row key. */
export function isKey(value: unknown): value is Key {
  const parts: unknown[] = Array.isArray(value) ? value : [value];
  return parts.every((part) => typeof part === "string" || typeof part === "number");
}

/** Formats a key for a terminal, so that {@link parseKey} restores it. */
export function showKey(key: Key): string {
  const isBare = typeof key === "string" && /^[^\s"[{]\S*$/.test(key) && !isNumeral(key);
  return isBare && escapeText(key) === key ? key : showValue(key);
}

/**
 * Formats a value as JSON with tags that is safe in a terminal. {@link parseValue} restores it.
 * @param indent - Spaces for each level. Default: one line.
 */
export function showValue(value: unknown, indent?: number): string {
  const text = JSON.stringify(isJson(value) ? value : toJson(value), null, indent);
  return indent === undefined ? escapeText(text) : text.split("\n").map(escapeText).join("\n");
}

/** Like {@link showValue}, but shortens a long value for an error message. */
export const show = (value: unknown): string => truncate(showValue(value).slice(0, 800), 200);

const isNumeral = (text: string): boolean =>
  Number.isFinite(Number(text)) && String(Number(text)) === text;

/** Whether a value is a plain object. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return Object.getPrototypeOf(value ?? 0) === Object.prototype;
}

function findTag(record: object): string | undefined {
  const names = Object.keys(record);
  return names.length === 1 && tags.has(names[0] as string) ? names[0] : undefined;
}

/**
 * Converts each value of an object. It copies the fields first, because assigning `__proto__` to an
 * object that lacks such a field would set the prototype instead.
 */
function mapValues<T>(record: object, convert: (value: unknown) => T): Record<string, T> {
  const copy: Record<string, unknown> = { ...record };
  for (const name of Object.keys(copy)) copy[name] = convert(copy[name]);
  return copy as Record<string, T>;
}

function readText(pattern: RegExp, convert: (text: string) => unknown): Tag["read"] {
  return (text) => (typeof text === "string" && pattern.test(text) ? convert(text) : invalid);
}

/**
 * Parses an ISO 8601 date. If it has a time of day, it must have a time zone. Rejects days such as
 * February 30, which `Date` would turn into a day in March. Also accepts the epoch milliseconds
 * that MongoDB writes for a date before 1970.
 */
function readDate(content: unknown): unknown {
  if (isRecord(content) && /^-?\d{1,15}$/.test(String(content.$numberLong)))
    return new Date(Number(content.$numberLong));
  if (typeof content !== "string") return invalid;
  const day = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:T[\d:.]+(?:Z|[+-]\d\d:\d\d))?$/.exec(
    content,
  )?.[1];
  const date = new Date(content);
  if (day === undefined || Number.isNaN(date.getTime())) return invalid;
  return new Date(day).toJSON()?.startsWith(day) ? date : invalid;
}

/**
 * Decodes base64 strictly. `Buffer.from` skips invalid characters, so the result is encoded again
 * and compared with the input.
 */
function readBase64(content: unknown, convert: (bytes: Buffer) => unknown): unknown {
  if (typeof content !== "string") return invalid;
  const bytes = Buffer.from(content, "base64");
  return bytes.toString("base64") === content ? convert(bytes) : invalid;
}

function readMap(pairs: unknown): unknown {
  if (!Array.isArray(pairs) || !pairs.every((pair) => Array.isArray(pair) && pair.length === 2))
    return invalid;
  return new Map(pairs.map(fromJson) as [unknown, unknown][]);
}

function readTypedArray(Class: (typeof typedArrayClasses)[number], content: unknown): unknown {
  if (!Array.isArray(content)) return invalid;
  const items = content.map(fromJson);
  const type = Class.name.startsWith("Big") ? "bigint" : "number";
  if (items.some((item) => typeof item !== type)) return invalid;
  const array = Class.from(items);
  const isExact = Class.name.startsWith("Float") || items.every((item, at) => item === array[at]);
  return isExact ? array : invalid;
}
