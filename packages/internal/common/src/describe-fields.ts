import { inspect } from "node:util";
import { isObject } from "./is-object.ts";

/** The fields in which libraries and services usually say why something failed. */
const failureFields: readonly string[] = [
  "code",
  "errno",
  "error",
  "errors",
  "message",
  "name",
  "reason",
  "status",
  "statusCode",
  "statusText",
  "type",
];

const maxChars = 1_000;
const maxStringChars = 200;
const maxDepth = 3;
const maxEntries = 12;

/**
 * Describes a thrown object on one line, such as `{ status: 401, headers: … }`. The text may be
 * stored or reach a remote caller, and any field can hold a credential. So it has the values of
 * {@link failureFields}, and only the names of the other fields.
 */
export function describeFields(thrown: object): string {
  const text = describeValue(thrown, 0);
  return text.length > maxChars ? `${text.slice(0, maxChars).toWellFormed()}…` : text;
}

function describeValue(value: unknown, depth: number): string {
  if (!isObject(value))
    return inspect(value, { maxStringLength: maxStringChars, breakLength: Infinity });
  if (depth === maxDepth) return "…";
  if (value instanceof Error) return describeValue(value.message, depth + 1);
  if (Array.isArray(value))
    return `[${joinEntries(value, (item) => describeValue(item, depth + 1))}]`;
  const keys = Object.keys(value);
  const shown = keys.filter((key) => failureFields.includes(key));
  const fields = joinEntries([...new Set([...shown, ...keys])], (key) => {
    // Any other key is probably data, such as an address or a token.
    const name = /^[a-z_-]{1,40}$/i.test(key) ? key : "…";
    return `${name}: ${shown.includes(key) ? describeValue(value[key], depth + 1) : "…"}`;
  });
  return `{${fields}}`;
}

function joinEntries<T>(entries: readonly T[], describe: (entry: T) => string): string {
  const texts = entries.slice(0, maxEntries).map(describe);
  if (entries.length > maxEntries) texts.push(`${entries.length - maxEntries} more`);
  return texts.length === 0 ? "" : ` ${texts.join(", ")} `;
}
