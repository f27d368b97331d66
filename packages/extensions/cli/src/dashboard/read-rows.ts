import { getTemporalType } from "@octopii/common";
import type { RowQuery, ShownPage } from "@octopii/dashboard";
import type { AdminClient, Row, RowSelection } from "@octopii/store/admin";
import { parseKey, parseValue, showKey, toJson } from "../data/json.ts";

const pageRows = 50;

/** Reads one page of a table or an index. */
export async function readRows(
  admin: AdminClient,
  query: RowQuery,
  signal: AbortSignal,
): Promise<ShownPage> {
  const { table, index, reverse, cursor } = query;
  const { note, ...bounds } = await parseTerms(admin, query, signal);
  const selection = { table, index, reverse, cursor, limit: pageRows, ...bounds };
  const page = await admin.page(selection, { signal });
  const rows = page.rows.map((row) => ({
    ...row,
    key: showKey(row.key),
    value: toJson(row.value),
  }));
  return { rows, cursor: page.cursor, note };
}

/**
 * Converts the user's search terms to the bounds of a scan. A term such as `42` could be a number
 * or a string, so each is parsed as the type that the same key or field has in a sample row.
 */
async function parseTerms(
  admin: AdminClient,
  { table, index, terms, operator }: RowQuery,
  signal: AbortSignal,
): Promise<Partial<RowSelection> & Pick<ShownPage, "note">> {
  if (terms.length === 0) return {};
  // Take the last row as the sample, because rows that lack an indexed field sort first.
  const [sample] = (await admin.page({ table, index, reverse: true, limit: 1 }, { signal })).rows;
  if (index === undefined) {
    const key = parseKeyLike(terms[0] as string, sample);
    const day = findDay(terms[0] as string, [sample?.key].flat()[0]);
    if (day !== undefined && operator !== "prefix") {
      const bounds = toRange(operator, key, parseKeyLike(day.last, sample));
      return { ...(Array.isArray(key) && { prefix: [] }), ...bounds };
    }
    const isExact = operator === "equal" || (operator === "prefix" && typeof key === "number");
    if (isExact) return { gte: key, lte: key };
    return { ...(Array.isArray(key) && { prefix: [] }), [operator]: key };
  }
  const { indexes } = (await admin.describe({ signal })).tables.find(
    ({ name }) => name === table,
  ) ?? { indexes: [] };
  const fields = indexes.find(({ name }) => name === index)?.fields ?? [];
  const samples = terms.map((_, at) => {
    // The sample of a field such as `tags[]` is the array's first item.
    const path = fields[at]?.replace(/\[\]$/, ".0").split(".") ?? [];
    return path.reduce<unknown>(
      (value, name) => (value as Record<string, unknown> | null)?.[name],
      sample?.value,
    );
  });
  const days = terms.map((term, at) => findDay(term, samples[at]));
  const values = terms.map((term, at) => parseLike(days[at]?.first ?? term, samples[at]));
  const day = days.at(-1);
  const note = describeDays(days);
  if (day === undefined && (operator === "equal" || operator === "prefix"))
    return { prefix: values, note };
  const last = day === undefined ? values : values.with(-1, parseLike(day.last, samples.at(-1)));
  return { prefix: values.slice(0, -1), ...toRange(operator, values, last), note };
}

const toRange = (operator: RowQuery["operator"], first: unknown, last: unknown) => ({
  ...(operator !== "lte" && { gte: first }),
  ...(operator !== "gte" && { lte: last }),
});

/** The search terms for the first and the last moment of a day. */
interface Day {
  readonly first: string;
  readonly last: string;
}

/** Returns the day that a term names, if the values that it is compared with also have a time. */
function findDay(term: string, sample: unknown): Day | undefined {
  const day = term.trim();
  if (!/^\d{4}-\d\d-\d\d$/.test(day)) return undefined;
  // A tilde sorts after the "T" or the space that follows the day in a timestamp.
  if (typeof sample === "string")
    return /^\d{4}-\d\d-\d\d[T ]\d/.test(sample) ? { first: day, last: `${day}~` } : undefined;
  if (!(sample instanceof Date || getTemporalType(sample) === "Instant")) return undefined;
  return { first: `${day}T00:00:00Z`, last: `${day}T23:59:59.999999999Z` };
}

function describeDays(days: readonly (Day | undefined)[]): string | undefined {
  // An index is sorted by its first field first, so only the last term can be a range.
  const leading = days.slice(0, -1).find((day) => day !== undefined);
  if (leading !== undefined)
    return `Only exactly ${leading.first} matches. To search that whole day, clear the later fields.`;
  const first = days.at(-1)?.first;
  return first?.endsWith("Z")
    ? `${first.slice(0, 10)} stands for that whole day in UTC.`
    : undefined;
}

function parseKeyLike(text: string, sample: Row | undefined): unknown {
  const key = sample?.key;
  if (!Array.isArray(key)) return parseLike(text, key);
  return /^\s*\[/.test(text) && isJson(text) ? parseKey(text.trim()) : [parseLike(text, key[0])];
}

function parseLike(text: string, sample: unknown): unknown {
  const trimmed = text.trim();
  if (typeof sample === "string")
    return /^["{]|^null$/.test(text) && isJson(text) ? parseValue(text) : text;
  if (/^["[{]|^null$/.test(trimmed)) return isJson(trimmed) ? parseValue(trimmed) : text;
  if (sample instanceof Date) return parseValue(JSON.stringify({ $date: trimmed }));
  const type = getTemporalType(sample);
  if (type !== undefined) return parseValue(JSON.stringify({ [`$Temporal.${type}`]: trimmed }));
  if (typeof sample === "bigint" && /^-?\d+$/.test(trimmed)) return BigInt(trimmed);
  if (typeof sample === "number" && /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i.test(trimmed))
    return Number(trimmed);
  return /^(true|false)$/i.test(trimmed) ? trimmed.toLowerCase() === "true" : parseKey(trimmed);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
