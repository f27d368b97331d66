import { isStoreError, type Key } from "@octopii/store";
import type { EditCheck } from "@octopii/store/admin";
import { runQuery } from "../requests.js";
import type { AdminCall } from "./calls.js";
import { showKey } from "./json.js";
import { createLineError, type Line } from "./lines.js";

const maxBatchRows = 500;
const maxBatchBytes = 512 * 1024;

/** Groups lines into batches. The lines before a malformed one are yielded before its error. */
export async function* toBatches(lines: AsyncIterable<Line>): AsyncGenerator<Line[]> {
  let batch: Line[] = [];
  let bytes = 0;
  try {
    for await (const line of lines) {
      if (batch.length === maxBatchRows || (bytes > 0 && bytes + line.bytes > maxBatchBytes)) {
        yield batch;
        [batch, bytes] = [[], 0];
      }
      batch.push(line);
      bytes += line.bytes;
    }
  } catch (error) {
    if (batch.length > 0) yield batch;
    throw error;
  }
  if (batch.length > 0) yield batch;
}

export function halve(batch: readonly Line[]): Line[][] {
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

/** Finds the first line that would fail if the lines were written in order. */
export class ImportValidator {
  readonly #file: string;
  readonly #call: AdminCall;
  /** The number of the line that writes each row seen so far, by `toRowId`. */
  readonly #rows = new Map<string, number>();
  /** The number of the line that occupies each entry of a unique index. */
  readonly #entries = new Map<string, number>();

  constructor(file: string, call: AdminCall) {
    this.#file = file;
    this.#call = call;
  }

  /** @throws {CliError} `INVALID_INPUT`, which names the line. */
  async validate(batch: readonly Line[]): Promise<void> {
    const edits = batch.map(({ edit }) => edit);
    let checks: EditCheck[];
    try {
      const { client } = this.#call;
      checks = await runQuery((timeoutMs) => client.check(edits, { timeoutMs }), this.#call);
    } catch (error) {
      if (!isInvalidBatch(error)) throw error;
      if (batch.length === 1)
        throw createLineError(this.#file, batch[0]?.number ?? 0, error.message);
      // The error names no row, so bisect the batch to find the line that causes it.
      for (const half of halve(batch)) await this.validate(half);
      return;
    }
    for (const [at, line] of batch.entries()) {
      const problem = this.#add(line, checks[at] as EditCheck);
      if (problem !== null) throw createLineError(this.#file, line.number, problem);
    }
  }

  /** Records a line, or returns why it would fail. */
  #add({ number, edit: { table, key } }: Line, { error, uniqueEntries }: EditCheck): string | null {
    if (error !== undefined) return error;
    const rowId = toRowId(table, key);
    const first = this.#rows.get(rowId);
    if (first !== undefined)
      return `Line ${first} also has row ${showKey(key)} of table ${table}. Remove one of them.`;
    for (const { index, id, owner } of uniqueEntries) {
      const entryId = `${table}\0${index}\0${id}`;
      const other = this.#entries.get(entryId);
      if (other !== undefined)
        return `Line ${other} has the same values in the unique index ${index} of table ${table}.`;
      if (owner !== undefined && !this.#rows.has(toRowId(table, owner)))
        return `The stored row ${showKey(owner)} has the same values in the unique index ${index} of table ${table}. Delete that row, or change it on an earlier line.`;
      this.#entries.set(entryId, number);
    }
    this.#rows.set(rowId, number);
    return null;
  }
}

/**
 * Returns a string that identifies a row. Numbers are converted to tagged text, so that 0 and -0
 * are the same key, as in the store, and JSON does not turn infinities into null.
 */
const toRowId = (table: string, key: Key): string =>
  JSON.stringify([table, key], (_, part) => (typeof part === "number" ? { n: `${part}` } : part));
