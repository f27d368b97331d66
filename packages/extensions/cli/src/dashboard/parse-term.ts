// A key or an indexed field declares no type, and can hold several. A search term therefore stands
// for every value that it can mean: `42` for a number and a text, but `"42"` only for text.

import { getTemporalType } from "@octopii/common";
import { missing } from "@octopii/store";
import { isKey, parseValue } from "../data/json.ts";

/** One value, or the values from `first` to `last`, which have the same type. */
export interface Meaning {
  /** The types that an index accepts, in its order. */
  readonly type: "missing" | "number" | "text" | "boolean" | "Date" | "Instant" | "PlainDate";
  readonly first: unknown;
  readonly last?: unknown;
}

/** The highest code point. Unicode reserves it, so it sorts after the characters of any text. */
export const endOfText = "\u{10ffff}";
const maxTimeMs = 8.64e15;

/** Returns the lowest and the highest value of a type. */
export function getExtremes(type: Meaning["type"]): [unknown, unknown] {
  switch (type) {
    case "missing":
      return [missing, missing];
    case "number":
      return [-Infinity, Infinity];
    case "text":
      return ["", endOfText];
    case "boolean":
      return [false, true];
    case "Date":
      return [new Date(-maxTimeMs), new Date(maxTimeMs)];
    case "Instant":
      return [new Date(-maxTimeMs).toTemporalInstant(), new Date(maxTimeMs).toTemporalInstant()];
    case "PlainDate":
      return [new Temporal.PlainDate(-271_821, 4, 19), new Temporal.PlainDate(275_760, 9, 13)];
  }
}

/** Returns undefined if `parse` refuses its input, which then has one meaning less. */
function attempt<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

const parseJson = (text: string): unknown => attempt(() => parseValue(text));

/** Returns the meanings of a term, at most one of each type, in the order of an index. */
export function parseTerm(term: string): Meaning[] {
  const trimmed = term.trim();
  const declared = /^["{]/.test(trimmed) ? toMeaning(parseJson(trimmed)) : undefined;
  if (declared !== undefined) return [declared];
  const text: Meaning = { type: "text", first: term };
  if (/^(null|undefined)?$/i.test(trimmed)) return [{ type: "missing", first: missing }, text];
  if (/^[-+]?((\d+(\.\d*)?|\.\d+)([eE][-+]?\d+)?|Infinity)$/.test(trimmed))
    return [{ type: "number", first: Number(trimmed) }, text];
  if (/^(true|false)$/i.test(trimmed))
    return [text, { type: "boolean", first: trimmed.toLowerCase() === "true" }];
  if (/^\d{4}-\d\d-\d\d$/.test(trimmed)) return attempt(() => parseDay(trimmed)) ?? [text];
  const instant =
    attempt(() => Temporal.Instant.from(trimmed)) ??
    attempt(() => Temporal.Instant.from(`${trimmed}Z`));
  return instant === undefined ? [text] : [text, ...toTimes(instant)];
}

/** Returns undefined for a value that no index accepts. */
function toMeaning(value: unknown): Meaning | undefined {
  if (typeof value === "string") return { type: "text", first: value };
  if (typeof value === "number" && !Number.isNaN(value)) return { type: "number", first: value };
  const type = value instanceof Date ? "Date" : getTemporalType(value);
  const isTime = type === "Date" || type === "Instant" || type === "PlainDate";
  return isTime ? { type, first: value } : undefined;
}

function parseDay(text: string): Meaning[] {
  const first = Temporal.Instant.from(`${text}T00:00:00Z`);
  return [
    // A tilde sorts after the "T" or the space that follows the day in a timestamp.
    { type: "text", first: text, last: `${text}~` },
    ...toTimes(first, first.add({ hours: 24 }).subtract({ nanoseconds: 1 })),
    { type: "PlainDate", first: Temporal.PlainDate.from(text) },
  ];
}

function toTimes(first: Temporal.Instant, last?: Temporal.Instant): Meaning[] {
  const toDate = ({ epochMilliseconds }: Temporal.Instant) => new Date(epochMilliseconds);
  return [
    { type: "Date", first: toDate(first), last: last && toDate(last) },
    { type: "Instant", first, last },
  ];
}

/** Returns the parts of a tuple key in JSON, or undefined if the term is none. */
export function parseTuple(term: string): (string | number)[] | undefined {
  const key = parseJson(term);
  return Array.isArray(key) && isKey(key) ? key : undefined;
}

/**
 * Parses the start of a key in JSON, such as `"10` or `["acme","order-10`.
 * @returns The key, and whether its last text is unfinished. Undefined for any other term.
 */
export function parseKeyStart(
  term: string,
): { key: string | (string | number)[]; isOpen: boolean } | undefined {
  const whole = parseTuple(term) ?? parseTuple(`${term.trimEnd().replace(/,$/, "")}]`);
  if (whole !== undefined) return { key: whole, isOpen: false };
  // The second candidate drops an escape that is only partly typed.
  for (const start of [term, term.replace(/\\(u[\da-f]{0,3})?$/i, "")]) {
    const key = parseTuple(`${start}"]`) ?? parseJson(`${start}"`);
    if (typeof key === "string" || Array.isArray(key)) return { key, isOpen: true };
  }
  return undefined;
}
