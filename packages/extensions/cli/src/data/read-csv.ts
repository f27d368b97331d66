import type { ImportRow } from "@octopii/store/admin";
import { type CsvHeader, isBlank, unescapeFormula } from "./csv-header.ts";
import { show } from "./json.ts";
import { type RecordMapping, toRow } from "./records.ts";
import { type CsvRecord, decodeFields, type InputFile, splitCsv } from "./split-file.ts";

/** Yields the records below the header, except empty rows and repetitions of the header. */
export async function* readCsvRecords(
  file: InputFile,
  { record: header, delimiters, mayBeExport }: CsvHeader,
): AsyncGenerator<CsvRecord> {
  // In an export or a single column, a row that equals the header is data.
  const mayRepeat = !mayBeExport && header.content.length > 1;
  for await (const record of splitCsv(file, delimiters)) {
    const { number, content } = record;
    if (number <= header.number || isBlank(record)) continue;
    const isRepeated =
      mayRepeat &&
      content.length === header.content.length &&
      content.every((field, at) => field === header.content[at]);
    if (!isRepeated) yield record;
  }
}

/** Returns the text of each field by its name. */
export function readCsvFields(
  { content, isQuoted }: CsvRecord,
  { columns, mayBeExport }: CsvHeader,
): Record<string, string | null> {
  const values = decodeFields(content);
  const width = columns.findLastIndex((name) => name !== null) + 1;
  if (values.length < width || values.length > columns.length)
    throw new Error(`Expected ${columns.length} fields, but found ${values.length}.`);
  const isTotal = !isQuoted[0] && /^(grand |sub)?totals?:?$/i.test(values[0] ?? "");
  if (isTotal && !mayBeExport && values.slice(0, width).includes(null))
    throw new Error("The line looks like a total. Remove it, or put its first field in quotes.");
  const entries: [string, string | null][] = [];
  for (const [at, text] of values.entries()) {
    const name = columns[at] ?? null;
    if (name !== null) entries.push([name, text && mayBeExport ? unescapeFormula(text) : text]);
    else if (text?.trim())
      throw new Error(`Column ${at + 1} has the value ${show(text)}, but no name. Give it one.`);
  }
  return Object.fromEntries(entries);
}

export function parseCsvRow(
  record: CsvRecord,
  header: CsvHeader,
  mapping: RecordMapping,
): ImportRow {
  const fields = readCsvFields(record, header);
  // Spreadsheets write semicolons where the decimal mark is a comma, and a point groups thousands.
  if (header.delimiters.includes(";"))
    for (const [name, type] of mapping.types ?? []) {
      const text = fields[name]?.trim() ?? "";
      if (type === "number" && /^-?[1-9]\d{0,2}\.\d{3}$/.test(text))
        throw new Error(
          `Field ${show(name)} is ${text}, which is ambiguous in a file with semicolons. Write ${text.replace(".", "")} or ${text}0.`,
        );
    }
  return toRow(fields, mapping);
}
