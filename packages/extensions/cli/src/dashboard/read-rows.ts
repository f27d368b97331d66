import type { RowQuery, ShownPage, ShownRow } from "@octopii/dashboard";
import { isStoreError } from "@octopii/store";
import type { AdminClient, Row, RowPage, RowSelection } from "@octopii/store/admin";
import { showKey, toJson } from "../data/json.ts";
import { planSearch } from "./plan-search.ts";

const pageRows = 50;
const oldNodeNote =
  " A node still runs Octopii 0.1.0, which finds no range of values among several types.";

/**
 * Reads one page of a table or an index. A page continues through the search's ranges, so its
 * cursor is the number of a range, a dot, and the store's cursor within that range.
 */
export async function readRows(
  admin: AdminClient,
  query: RowQuery,
  signal: AbortSignal,
): Promise<ShownPage> {
  const { table, index, reverse } = query;
  const search = planSearch(query);
  const scans = reverse ? search.scans.toReversed() : search.scans;
  const [, start, inner] = /^(\d+)\.(.+)?$/.exec(query.cursor ?? "0.") ?? [];
  if (start === undefined || Number(start) >= scans.length)
    throw new Error("The cursor is not from this search. Start again at the first page.");
  const rows: ShownRow[] = [];
  let { note } = search;
  for (let at = Number(start), cursor = inner; at < scans.length; at++, cursor = undefined) {
    // Once the page is full, one more row shows whether a next page exists.
    const limit = Math.max(1, pageRows - rows.length);
    const page = await readRange(
      admin,
      { table, index, reverse, cursor, limit, ...scans[at] },
      signal,
    );
    if (page === undefined) note = search.note + oldNodeNote;
    if (page === undefined || (page.rows.length === 0 && page.cursor === undefined)) continue;
    if (rows.length === pageRows) return { rows, cursor: `${at}.`, note };
    rows.push(...page.rows.map(showRow));
    if (page.cursor !== undefined) return { rows, cursor: `${at}.${page.cursor}`, note };
  }
  return { rows, cursor: undefined, note };
}

/**
 * A node of 0.1.0 fails on the option `allowMixedTypes`. Without it, that node refuses a range if
 * any row has another type, in which case this returns undefined.
 */
async function readRange(
  admin: AdminClient,
  selection: RowSelection,
  signal: AbortSignal,
): Promise<RowPage | undefined> {
  const { allowMixedTypes, ...checked } = selection;
  try {
    return await admin.page(selection, { signal });
  } catch (error) {
    if (!allowMixedTypes || !isStoreError(error, "OCTOPII_HANDLER_FAILED")) throw error;
  }
  return admin.page(checked, { signal }).catch((error: unknown) => {
    if (isStoreError(error, "OCTOPII_STORE_INVALID_VALUE")) return undefined;
    throw error;
  });
}

function showRow({ key, value, ...expiry }: Row): ShownRow {
  // The page escapes invisible characters itself. A terminal's escapes would split joined emoji.
  const text = showKey(key) === key ? key : JSON.stringify(toJson(key));
  return { ...expiry, key: text, value: toJson(value) };
}
