// The JSON Lines format of `octopii data export` and `import`.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { getErrorMessage } from "@octopii/common";
import type { Row, RowEdit } from "@octopii/store/admin";
import { CliError } from "../errors.js";
import { isKey, parseValue, showValue } from "./json.js";
import { decodeText } from "./read-value.js";

/**
 * Bounds the memory for a file without line breaks. The limit is several times the size of the
 * largest valid value in base64.
 */
const maxLineBytes = 128 * 1024 * 1024;
const lineFeed = 0x0a;

/** Formats a row without a line break. The result is safe in a terminal. */
export function formatLine(table: string, { key, value, expiresAt }: Row): string {
  return showValue({ table, key, value, expiresAt: expiresAt ?? null });
}

/** One row of a file. */
export interface Line {
  /** The line number, starting at 1. */
  readonly number: number;
  readonly edit: RowEdit;
  readonly bytes: number;
  /** The byte offset in the file at which this line ends. */
  readonly end: number;
  /** The SHA-256 of the file up to `end`. A resumed import uses it to detect a changed file. */
  readonly digest: string;
}

/**
 * Yields the rows of a file, and skips blank lines.
 * @param after - The number of lines to skip without parsing them.
 * @throws {CliError} `INVALID_INPUT`, which names the line.
 */
export async function* readLines(file: string, after: number): AsyncGenerator<Line> {
  const hash = createHash("sha256");
  let [number, end] = [1, 0];
  try {
    for await (const bytes of splitLines(file)) {
      hash.update(bytes).update("\n");
      end += bytes.length + 1;
      const text = number > after ? decodeText(bytes, "The row") : "";
      const isHeader = number === 1 && text.startsWith('{"$export":');
      if (text.trim() !== "" && !isHeader) {
        const digest = hash.copy().digest("hex");
        yield { number, edit: parseLine(text), bytes: bytes.length, end, digest };
      }
      number++;
    }
  } catch (error) {
    throw createLineError(file, number, getErrorMessage(error));
  }
}

export function createLineError(file: string, number: number, problem: string): CliError {
  const message = `${file}, line ${number}: ${problem.replace(/\.$/, "")}.`;
  return new CliError("OCTOPII_CLI_INVALID_INPUT", message);
}

/**
 * Yields each line of a file as bytes. `readline` is unsuitable, because it also splits at carriage
 * returns and silently replaces invalid UTF-8.
 */
async function* splitLines(file: string): AsyncGenerator<Buffer> {
  let parts: Buffer[] = [];
  let size = 0;
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    let start = 0;
    for (let at = chunk.indexOf(lineFeed); at >= 0; at = chunk.indexOf(lineFeed, start)) {
      yield Buffer.concat([...parts, chunk.subarray(start, at)]);
      [parts, size, start] = [[], 0, at + 1];
    }
    parts.push(chunk.subarray(start));
    size += chunk.length - start;
    if (size > maxLineBytes)
      throw new Error(`The line exceeds ${maxLineBytes} bytes. Write one row on each line.`);
  }
  if (size > 0) yield Buffer.concat(parts);
}

function parseLine(text: string): RowEdit {
  const { table, key, value, expiresAt, ...rest } = Object(parseValue(text, "The row"));
  if (typeof table !== "string" || key === undefined || value === undefined)
    throw new Error('Expected an object with "table", "key" and "value".');
  if (!isKey(key)) throw new Error('"key" must be a string, a number, or an array of those.');
  if (typeof (expiresAt ?? 0) !== "number" || Number.isNaN(expiresAt))
    throw new Error('"expiresAt" must be a time in epoch milliseconds, or null.');
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) throw new Error(`Unknown field ${showValue(unknown)}. Remove it.`);
  if (expiresAt === undefined) return { table, key, value };
  return { table, key, value, expiresAt: expiresAt ?? Number.POSITIVE_INFINITY };
}
