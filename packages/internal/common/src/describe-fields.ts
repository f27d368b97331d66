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
  "title",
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
  if (!isObject(value)) return describePrimitive(value);
  if (depth === maxDepth) return "…";
  if (value instanceof Error) return describePrimitive(value.message);
  if (Array.isArray(value)) {
    // An array in an array is usually a name and its value, such as a header.
    const describeItem = (item: unknown): string =>
      Array.isArray(item) ? "…" : describeValue(item, depth + 1);
    return `[${joinEntries(value, describeItem)}]`;
  }
  // These may be inherited getters, as in a Response.
  const shown = failureFields.filter((key) => value[key] !== undefined);
  const fields = joinEntries([...new Set([...shown, ...Object.keys(value)])], (key) => {
    // Any other key is probably data, such as an address or a token.
    const name = /^[a-z_-]{1,40}$/i.test(key) ? key : "…";
    return `${name}: ${shown.includes(key) ? describeValue(value[key], depth + 1) : "…"}`;
  });
  return `{${fields}}`;
}

/** Omits the user and the query of a URL, which can hold a password or a signature. */
function describePrimitive(value: unknown): string {
  if (typeof value !== "string") return inspect(value);
  // A long text ends with a whole word, because a URL that is cut before "@" keeps its password.
  const end = value.length > maxStringChars ? value.lastIndexOf(" ", maxStringChars) + 1 : Infinity;
  const start = value.slice(0, end);
  const text = start.replace(/(:\/\/)[^\s/]*@/g, "$1").replace(/(:\/\/[^\s?]*)\?\S*/g, "$1");
  return inspect(start === value ? text : `${text}…`, { breakLength: Infinity });
}

function joinEntries<T>(entries: readonly T[], describe: (entry: T) => string): string {
  const texts = entries.slice(0, maxEntries).map(describe);
  if (entries.length > maxEntries) texts.push(`${entries.length - maxEntries} more`);
  return texts.length === 0 ? "" : ` ${texts.join(", ")} `;
}
