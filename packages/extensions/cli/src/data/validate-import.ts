import { isStoreError, type Key } from "@octopii/store";
import type {
  ImportBatch,
  ImportCheck,
  ImportOutcome,
  ImportRejectionCode,
  ImportRow,
} from "@octopii/store/admin";
import { runQuery } from "../client/requests.ts";
import { type AdminCall, formatRowCount } from "./calls.ts";
import { showKey } from "./json.ts";
import { formatProblem, getUnit, type ImportInput, type Line } from "./read-import.ts";
import { SpillingMap } from "./spilling-map.ts";

/** The part of a batch that is the same for the whole import. */
export type ImportRules = Omit<ImportBatch, "rows">;

const maxBatchRows = 500;
const maxBatchBytes = 512 * 1024;

export async function* toBatches(groups: AsyncIterable<Line[]>): AsyncGenerator<Line[]> {
  let batch: Line[] = [];
  let bytes = 0;
  for await (const lines of groups)
    for (const line of lines) {
      if (batch.length === maxBatchRows || (bytes > 0 && bytes + line.bytes > maxBatchBytes)) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(line);
      bytes += line.bytes;
    }
  if (batch.length > 0) yield batch;
}

export function halve<Item>(batch: readonly Item[]): Item[][] {
  const middle = batch.length >> 1;
  return [batch.slice(0, middle), batch.slice(middle)];
}

/**
 * Whether the store rejected a batch for its content, so that sending it again cannot succeed.
 * False for other errors, such as a missing permission or a timeout.
 */
export const isInvalidBatch = (error: unknown): error is Error =>
  isStoreError(error) &&
  error.outcome === "failed" &&
  /_(TOO_LARGE|INVALID_VALUE|INVALID_INPUT|UNKNOWN_NAME)$/.test(error.code);

/** Counts what an import has done with its rows, or would do. */
export class ImportReport {
  readonly counts: Record<ImportOutcome | "bad", number> = {
    added: 0,
    replaced: 0,
    unchanged: 0,
    existing: 0,
    expired: 0,
    bad: 0,
  };

  add(counts: Readonly<Record<ImportOutcome, number>>): void {
    for (const [outcome, count] of Object.entries(counts))
      this.counts[outcome as ImportOutcome] += count;
  }

  /** @param isPlan - Whether the rows have only been validated. */
  format(isPlan: boolean, json: boolean): string {
    const { added, replaced, unchanged, existing, expired, bad } = this.counts;
    const skipped = unchanged + existing + expired;
    if (json)
      return JSON.stringify({ added, replaced, skipped, unchanged, existing, expired, bad });
    const reasons = Object.entries({ unchanged, existing, expired })
      .filter(([, count]) => count > 0)
      .map(([reason, count]) => `${count} ${reason}`);
    const details = skipped === 0 ? "" : ` (${reasons.join(", ")})`;
    return isPlan
      ? `Would add ${formatRowCount(added)}, replace ${replaced} and skip ${skipped}${details}.`
      : `Added ${formatRowCount(added)}, replaced ${replaced} and skipped ${skipped}${details}.`;
  }
}

export const missingFilesRemedy = "To store a row without its file, pass --allow-missing-files.";

/** Returns the advice for rows that the store rejects with `code`. */
export function getRemedy(code: ImportRejectionCode, isExport: boolean): string {
  switch (code) {
    case "ROW_EXISTS":
      return "Pass --replace to overwrite the stored rows, or --if-absent to keep them.";
    case "VALUE_CHANGED":
      return "Pass --coerce to store the values that the schema returns.";
    case "FILE_MISSING":
      return `An export has no files, but a backup does: see "octopii restore". ${missingFilesRemedy}`;
    case "KEY_TYPE":
      return "Give the keys the table's type, for example with --types, or pass --any-key-type.";
    case "VALUE_REJECTED":
      return isExport
        ? "Pass --skip-schema to store the values as they were exported."
        : "With --key, --types converts fields, and --omit and --omit-nulls leave them out.";
  }
}

/** Finds every line that would fail if the lines were written in order, and counts the others. */
export class ImportValidator {
  readonly report: ImportReport = new ImportReport();
  /** The reasons for which the store has rejected lines. */
  readonly codes: Set<ImportRejectionCode> = new Set();
  readonly #input: ImportInput;
  readonly #rules: ImportRules;
  readonly #call: AdminCall;
  readonly #allowsAnyKeyType: boolean;
  /** The number of the line of each row so far, by `toRowId`. Negative if the line is skipped. */
  readonly #rows = new SpillingMap();
  /** The number of the line that occupies each entry of a unique index. */
  readonly #entries = new SpillingMap();

  constructor(input: ImportInput, rules: ImportRules, call: AdminCall, allowsAnyKeyType: boolean) {
    this.#input = input;
    this.#rules = rules;
    this.#call = call;
    this.#allowsAnyKeyType = allowsAnyKeyType;
  }

  /** Returns a message for each bad line. */
  async validate(batch: readonly Line[]): Promise<string[]> {
    const rows = batch
      .map(({ row }) => row)
      .filter((row): row is ImportRow => !(row instanceof Error));
    const checks = (await this.#check(rows)).values();
    const problems: string[] = [];
    for (const { number, row } of batch) {
      const problem =
        row instanceof Error
          ? row.message
          : this.#add(number, row, checks.next().value as ImportCheck);
      if (problem !== null) problems.push(formatProblem(this.#input, number, problem));
    }
    this.report.counts.bad += problems.length;
    return problems;
  }

  close(): void {
    this.#rows.close();
    this.#entries.close();
  }

  async #check(rows: readonly ImportRow[]): Promise<ImportCheck[]> {
    if (rows.length === 0) return [];
    try {
      const { client } = this.#call;
      const batch = { ...this.#rules, rows };
      return await runQuery((limits) => client.checkImport(batch, limits), this.#call);
    } catch (error) {
      if (!isInvalidBatch(error)) throw error;
      if (rows.length === 1) return [{ error: error.message, uniqueEntries: [] }];
      // The error names no row, so bisect the batch to find the lines that cause it.
      const checks: ImportCheck[] = [];
      for (const half of halve(rows)) checks.push(...(await this.#check(half)));
      return checks;
    }
  }

  /** Records a line, or returns why it would fail. */
  #add(number: number, { table, key }: ImportRow, check: ImportCheck): string | null {
    // The store reports the type of a key only for a row that is new and otherwise valid.
    const isAllowed = this.#allowsAnyKeyType && check.code === "KEY_TYPE";
    const { outcome, error, code }: Partial<ImportCheck> = isAllowed ? { outcome: "added" } : check;
    const rowId = toRowId(table, key);
    const first = this.#rows.get(rowId);
    if (first !== undefined)
      return `${this.#name(first)} also has row ${showKey(key)} of table ${table}. Remove one of them.`;
    const isWritten = outcome === "added" || outcome === "replaced";
    const problem = error ?? (isWritten ? this.#addEntries(number, table, check) : null);
    this.#rows.add(rowId, isWritten || problem !== null ? number : -number);
    if (code !== undefined) this.codes.add(code);
    if (problem === null && outcome !== undefined) this.report.counts[outcome]++;
    return problem;
  }

  /** Records the unique entries of a line, or returns the conflict that it has. */
  #addEntries(number: number, table: string, { uniqueEntries }: ImportCheck): string | null {
    for (const { index, id, owner } of uniqueEntries) {
      const entryId = `${table}\0${index}\0${id}`;
      const other = this.#entries.get(entryId);
      if (other !== undefined)
        return `${this.#name(other)} has the same values in the unique index ${index} of table ${table}.`;
      if (owner !== undefined && (this.#rows.get(toRowId(table, owner)) ?? 0) <= 0)
        return `The stored row ${showKey(owner)} has the same values in the unique index ${index} of table ${table}. Delete that row, or replace it earlier in the file.`;
      this.#entries.add(entryId, number);
    }
    return null;
  }

  #name(number: number): string {
    return `${getUnit(this.#input) === "line" ? "Line" : "Item"} ${Math.abs(number)}`;
  }
}

/** Returns a string that identifies a row. As in the store, 0 and -0 are the same key. */
const toRowId = (table: string, key: Key): string => `${JSON.stringify(table)}${toKeyId(key)}`;

/** Numbers avoid JSON, which turns infinities into null. */
function toKeyId(key: Key): string {
  if (typeof key === "object") return `[${key.map(toKeyId)}]`;
  return typeof key === "number" ? String(key) : JSON.stringify(key);
}
