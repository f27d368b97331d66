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
  const bounds = await parseTerms(admin, query, signal);
  const selection = { table, index, reverse, cursor, limit: pageRows, ...bounds };
  const page = await admin.page(selection, { signal });
  const rows = page.rows.map((row) => ({
    ...row,
    key: showKey(row.key),
    value: toJson(row.value),
  }));
  return { rows, cursor: page.cursor };
}

/**
 * Converts the user's search terms to the bounds of a scan. A term such as `42` could be a number
 * or a string, so each is parsed as the type that the same key or field has in a sample row.
 */
async function parseTerms(
  admin: AdminClient,
  { table, index, terms, operator }: RowQuery,
  signal: AbortSignal,
): Promise<Partial<RowSelection>> {
  if (terms.length === 0) return {};
  // Take the last row as the sample, because rows that lack an indexed field sort first.
  const [sample] = (await admin.page({ table, index, reverse: true, limit: 1 }, { signal })).rows;
  if (index === undefined) {
    const key = parseKeyLike(terms[0] as string, sample);
    const isExact = operator === "equal" || (operator === "prefix" && typeof key === "number");
    if (isExact) return { gte: key, lte: key };
    return { ...(Array.isArray(key) && { prefix: [] }), [operator]: key };
  }
  const { indexes } = (await admin.describe({ signal })).tables.find(
    ({ name }) => name === table,
  ) ?? { indexes: [] };
  const fields = indexes.find(({ name }) => name === index)?.fields ?? [];
  const values = terms.map((term, at) => {
    // The sample of a field such as `tags[]` is the array's first item.
    const path = fields[at]?.replace(/\[\]$/, ".0").split(".") ?? [];
    return parseLike(
      term,
      path.reduce<unknown>(
        (value, name) => (value as Record<string, unknown> | null)?.[name],
        sample?.value,
      ),
    );
  });
  if (operator === "equal" || operator === "prefix") return { prefix: values };
  return { prefix: values.slice(0, -1), [operator]: values };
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
