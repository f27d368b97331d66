import { Readable } from "node:stream";
import {
  type BackupReader,
  compareRows,
  openBackup,
  type Row,
  type RowDifference,
  type TableRange,
} from "@octopii/store/admin";
import { getPastOptions, hasMoment, withPastFile } from "../backup/backup-source.ts";
import { withAdmin } from "../client/cluster-command.ts";
import { runQuery } from "../client/requests.ts";
import type { Invocation } from "../command/command.ts";
import { usageError } from "../errors.ts";
import { writeAndDrain } from "../terminal/output.ts";
import { showTime } from "../terminal/text.ts";
import { type AdminCall, describeStore, validateTables } from "./calls.ts";
import { showKey, showValue } from "./json.ts";
import { type BoundOptions, toRange } from "./read.ts";

/** Prints how the live rows of a range differ from those of a past state. */
export function diffRows(
  invocation: Invocation,
  table: string,
  options: BoundOptions,
): Promise<void> {
  const moment = getPastOptions(invocation);
  if (moment.backup === undefined && !hasMoment(moment))
    throw usageError("data diff requires --at, --at-revision or --backup");
  return withPastFile(invocation, async (path) => {
    const past = await openBackup(path);
    await withAdmin(invocation, (call) => printDifferences(toRange(table, options), past, call));
  });
}

async function printDifferences(
  range: TableRange,
  past: BackupReader,
  call: AdminCall,
): Promise<void> {
  const { json, io } = call;
  validateTables([range.table], await describeStore(call));
  const counts = { added: 0, changed: 0, deleted: 0 };
  // The node returns only the rows within the bounds, and has checked their types. `compareRows`
  // would need the other rows to repeat that check, so it gets two selections and no bounds.
  const { table } = range;
  const rows = compareRows({ table }, selectPastRows(past, range), readLiveRows(range, call));
  for await (const difference of rows) {
    counts[classify(difference)]++;
    if (!(await writeAndDrain(io.stdout, formatDifference(difference, json)))) return;
  }
  const { added, changed, deleted } = counts;
  io.stderr.write(`Since then: ${added} added, ${changed} changed, ${deleted} deleted.\n`);
}

/**
 * Yields all rows of the range's table, or none if it was empty, because a backup omits it then.
 * @throws {StoreError} `INVALID_VALUE` before the first row, if a bound has the wrong type.
 */
export async function* readPastRows(past: BackupReader, range: TableRange): AsyncGenerator<Row> {
  if (await hasRange(past, range)) yield* past.rows([range.table]);
}

/**
 * Whether a backup has the range's table.
 * @throws {StoreError} `INVALID_VALUE` if a bound has another type than the keys.
 */
export async function hasRange(past: BackupReader, range: TableRange): Promise<boolean> {
  const { tables } = await past.describe();
  if (!tables.some(({ name }) => name === range.table)) return false;
  if (hasBound(range)) await past.page({ ...range, limit: 1 });
  return true;
}

/** Yields the past rows within a range: those that differ from an empty table. */
async function* selectPastRows(past: BackupReader, range: TableRange): AsyncGenerator<Row> {
  for await (const { before } of compareRows(range, readPastRows(past, range), Readable.from([])))
    yield before as Row;
}

export const hasBound = ({ gt, gte, lt, lte }: TableRange): boolean =>
  (gt ?? gte ?? lt ?? lte) !== undefined;

async function* readLiveRows(range: TableRange, call: AdminCall): AsyncGenerator<Row> {
  let cursor: string | undefined;
  do {
    const request = { ...range, cursor, limit: 1_000 };
    const page = await runQuery((limits) => call.client.page(request, limits), call);
    yield* page.rows;
    cursor = page.cursor;
  } while (cursor !== undefined);
}

const classify = ({ before, after }: RowDifference) =>
  before === undefined ? "added" : after === undefined ? "deleted" : "changed";

function formatDifference(difference: RowDifference, json: boolean): string {
  const { key, before, after } = difference;
  const change = classify(difference);
  if (json)
    return `${showValue({ change, key, ...(before && { before }), ...(after && { after }) })}\n`;
  const rows = [before, after].filter((row) => row !== undefined);
  return `${change} ${showKey(key)} ${rows.map(showRow).join(" -> ")}\n`;
}

const showRow = ({ value, expiresAt }: Row): string =>
  showValue(value) + (expiresAt === undefined ? "" : ` (expires ${showTime(expiresAt)})`);
