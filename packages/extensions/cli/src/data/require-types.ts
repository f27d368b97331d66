// Text is truthy and sorts as text, so an import that stored "false", "10" or "2030-01-31" where
// the application expects another type would corrupt its logic without an error. Unless a schema
// decides, the user has to state the type of each field that may be more than text.

import { getTemporalType } from "@octopii/common";
import { inputError } from "../errors.ts";
import { escapeText } from "../terminal/text.ts";
import type { CsvHeader } from "./csv-header.ts";
import { mayHaveTags, show } from "./json.ts";
import { readCsvFields, readCsvRecords } from "./read-csv.ts";
import { type ImportInput, readLineGroups } from "./read-import.ts";
import type { FieldType, RecordMapping } from "./records.ts";
import { SplitError } from "./split-file.ts";

/** What is known about the table of an import. */
export interface TargetTable {
  /** Whether a schema validates the import. */
  readonly hasSchema: boolean;
  /** Whether that schema may convert the fields. */
  readonly coerce?: boolean | undefined;
  /** The values of some of its rows. */
  readonly samples: readonly Record<string, unknown>[];
}

/** Also matches spellings that `--types` rejects, so that those get an error too. */
const appearances: readonly (readonly [FieldType, RegExp])[] = [
  ["boolean", /^(true|false|t|f|yes|no)$/i],
  ["date", /^(\d{4}([-/.])\d\d?\2\d\d?|\d\d?([-/.])\d\d?\3\d{2,4})([T ]\d.*)?$/],
  ["date", /^(\d\d?[ -][a-z]{3,9}|[a-z]{3,9} \d\d?,?)[ -]\d{4}$/i],
  ["number", /^[-−(]?[$€£]?(?!0\d)\.?\d[\d.,\u00a0\u202f]*(e[+-]?\d+)?[%)-]?$/i],
  ["json", /^(\[.*\]|\{.*\}|".*")$/s],
];

/** @throws {CliError} `INVALID_INPUT` with the options that the input needs. */
export async function requireTypes(
  input: ImportInput,
  mapping: RecordMapping,
  header: CsvHeader | undefined,
  { hasSchema, coerce = false, samples }: TargetTable,
): Promise<void> {
  const { key, types = [], omit = [] } = mapping;
  if (header?.mayBeExport) await validateExport(input, mapping, header);
  const stored = findStoredTypes(samples);
  for (const name of omit) stored.delete(name);
  const isUnvalidated = !hasSchema || header?.mayBeExport === true;
  const isChecked = (name: string): boolean => {
    if (types.some(([field]) => field === name)) return false;
    // A schema does not see the key, and may accept several types for a field of an export.
    if (omit.includes(name)) return key.includes(name);
    // A loose schema accepts any text in a field that it does not name.
    return isUnvalidated || coerce || stored.has(name);
  };
  // A schema converts neither the key nor "false", which is truthy for JavaScript's Boolean().
  const isConverted = (name: string, type: FieldType): boolean =>
    coerce && !isUnvalidated && !key.includes(name) && type !== "boolean";
  if (!(header?.columns ?? [...stored.keys()]).some((name) => name !== null && isChecked(name)))
    return;
  // For each field, the number of texts that look like each type.
  const counts = new Map<string, Map<FieldType, number>>();
  // JSON that has other types in a field could have written its text as one of them too.
  const mixed = new Set<string>();
  for await (const fields of readRecords(input, header))
    for (const [name, text] of Object.entries(fields)) {
      if (text !== null && typeof text !== "string") mixed.add(name);
      if (typeof text !== "string" || !isChecked(name)) continue;
      const type = stored.get(name) ?? (header === undefined ? "string" : findAppearance(text));
      if (isConverted(name, type)) continue;
      const count = counts.getOrInsertComputed(name, () => new Map());
      count.set(type, (count.get(type) ?? 0) + 1);
    }
  const needed = [...counts]
    .filter(([name, count]) => !mixed.has(name) && (count.size > 1 || !count.has("string")))
    .map(([name, count]) => [name, [...count].sort((a, b) => b[1] - a[1])[0]?.[0]]);
  if (needed.length === 0) return;
  const list = escapeText([...types, ...needed].map((pair) => pair.join("=")).join());
  const argument = /^[\w=,.-]+$/.test(list) ? list : `'${list.replaceAll("'", "'\\''")}'`;
  throw inputError(
    `${input.name} has text that may stand for another type in ${show(needed.map(([name]) => name))}. State the types, with string for text. For example, pass --types ${argument} if that is right. Nothing was imported.`,
  );
}

function findAppearance(text: string): FieldType {
  const trimmed = text.trim();
  return appearances.find(([, pattern]) => pattern.test(trimmed))?.[0] ?? "string";
}

/** Returns the fields that are never text in the samples. */
function findStoredTypes(samples: TargetTable["samples"]): Map<string, FieldType> {
  const types = new Map<string, FieldType>();
  for (const sample of samples)
    for (const [name, value] of Object.entries(sample)) {
      if (value === null || value === undefined || types.get(name) === "string") continue;
      const objectType = value instanceof Date ? "date" : (getTemporalType(value) ?? "json");
      types.set(name, typeof value === "object" ? objectType : (typeof value as FieldType));
    }
  return new Map([...types].filter(([, type]) => type !== "string"));
}

/** Yields the fields of each readable record. The validation reports the others later. */
async function* readRecords(
  input: ImportInput,
  header: CsvHeader | undefined,
): AsyncGenerator<Record<string, unknown>> {
  if (header === undefined) {
    for await (const lines of readLineGroups(input, 0)) {
      input.signal?.throwIfAborted();
      for (const { row } of lines)
        if (!(row instanceof Error)) yield row.value as Record<string, unknown>;
    }
    return;
  }
  try {
    for await (const record of readCsvRecords(input, header)) {
      input.signal?.throwIfAborted();
      try {
        yield readCsvFields(record, header);
      } catch {
        // The next record may be readable.
      }
    }
  } catch (error) {
    if (!(error instanceof SplitError)) throw error;
  }
}

/**
 * The CSV of an export has no mark, and writes some different rows alike. A file that may be one is
 * refused until the options say how to read each such column.
 */
async function validateExport(
  input: ImportInput,
  { types = [], omit = [], omitNulls, tags }: RecordMapping,
  header: CsvHeader,
): Promise<void> {
  const typeByName = new Map(types);
  const isStated = (name: string): boolean => typeByName.has(name) || omit.includes(name);
  const refuse = (name: string, problem: string): never => {
    throw inputError(
      `${input.name} may be a CSV export, in which column ${show(name)} ${problem}. For an exact copy, export JSON Lines. Nothing was imported.`,
    );
  };
  const [key = "", ...others] = header.columns.filter((name) => name !== null);
  const asField = "To store it as a field, name it in --types";
  for (const name of others.slice(-2).filter((one) => !isStated(one))) {
    if (/^_*value$/.test(name)) refuse(name, `holds whole values. ${asField}`);
    if (/^_*expiresAt$/.test(name)) refuse(name, `holds the expiry of rows. ${asField}`);
  }
  if (!isStated(key)) refuse(key, `is no field of the rows. Pass --omit ${key}. ${asField}`);
  for await (const fields of readRecords(input, header))
    for (const [name, text] of Object.entries(fields)) {
      if (text === null && !omitNulls && !isStated(name))
        refuse(
          name,
          "is empty both for null and for a missing field. Pass --omit-nulls, or name the column in --types to store null",
        );
      if (!tags && typeByName.get(name) === "json" && mayHaveTags(String(text)))
        refuse(name, 'has tags such as "$date". Pass --tags to convert them');
    }
}
