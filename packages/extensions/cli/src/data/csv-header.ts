import { getErrorMessage } from "@octopii/common";
import { show, showValue } from "./json.ts";
import { listNamedFields, type RecordMapping } from "./records.ts";
import {
  type CsvRecord,
  decodeFields,
  type InputFile,
  SplitError,
  splitCsv,
} from "./split-file.ts";

/** The line of a CSV file that names its columns. */
export interface CsvHeader {
  readonly record: CsvRecord;
  /** The `delimiter` option of the parser. */
  readonly delimiters: readonly string[];
  /** The field that each column becomes, or null for a column without a name. */
  readonly columns: readonly (string | null)[];
  /** Whether the first column has the name that `data export` gives to the key. */
  readonly mayBeExport: boolean;
  /** Sentences about skipped lines and renamed columns. */
  readonly notes: readonly string[];
}

const delimiterChoices = [[","], [", ", ","], [";"], ["; ", ";"], ["\t"], ["|"]];
const maxTitleLines = 20;

/**
 * Reads the first line that names the key's columns. That line also determines the delimiter.
 * @param storedNames - The fields of the table's rows, whose spelling the columns take.
 * @returns Undefined if the file is blank.
 * @throws {SplitError} if there is no such line, or if it does not fit the mapping.
 */
export async function readCsvHeader(
  file: InputFile,
  mapping: RecordMapping,
  storedNames: readonly string[] = [],
): Promise<CsvHeader | undefined> {
  for (const delimiters of delimiterChoices) {
    const record = await findHeader(file, delimiters, mapping.key);
    if (record !== undefined) return toHeader(record, delimiters, mapping, storedNames);
  }
  // The first line is no header, so this throws an error that lists its names.
  for await (const record of splitCsv(file, [","]))
    if (!isBlank(record)) return toHeader(record, [","], mapping, storedNames);
  return undefined;
}

/** Whether a record has only delimiters and spaces, like an empty row of a spreadsheet. */
export const isBlank = ({ content, isQuoted }: CsvRecord): boolean =>
  content.every((field, at) => field === null || (!isQuoted[at] && /^[ \t]*$/.test(field)));

/** Removes the apostrophe that an export puts before text that starts like a formula. */
export const unescapeFormula = (text: string): string =>
  text.replace(/^'(?='*[-=+@\t\r＝＋－＠])/, "");

async function findHeader(
  file: InputFile,
  delimiters: readonly string[],
  key: readonly string[],
): Promise<CsvRecord | undefined> {
  let titleWidth = 0;
  try {
    for await (const record of splitCsv(file, delimiters)) {
      const { number, content } = record;
      const names = readNames(record).filter((name) => name !== null);
      if (key.every((field) => names.some((name) => isSameName(name, field)))) {
        const isSpaced =
          content.length > 1 &&
          content.every((field, at) => at === 0 || (field?.[0] === " " && !record.isQuoted[at]));
        // A line above that is as wide as this one may be data, which must not be skipped.
        const isWidest = titleWidth < names.length;
        return isWidest && !(isSpaced && /^[,;]$/.test(delimiters.join(""))) ? record : undefined;
      }
      if (number > maxTitleLines) break;
      titleWidth = Math.max(titleWidth, names.length);
    }
  } catch {
    // The quotes do not fit these delimiters, or the text is not UTF-8. If no delimiter fits, the
    // caller reports the first line.
  }
  return undefined;
}

function readNames({ content, isQuoted }: CsvRecord): (string | null)[] {
  return decodeFields(content).map((name, at) => (isQuoted[at] ? name : name?.trim() || null));
}

function toHeader(
  record: CsvRecord,
  delimiters: readonly string[],
  mapping: RecordMapping,
  storedNames: readonly string[],
): CsvHeader {
  try {
    const written = readNames(record);
    const mayBeExport = record.number === 1 && /^_*key$/.test(written[0] ?? "");
    const names = mayBeExport ? written.map((name) => name && unescapeFormula(name)) : written;
    const columns = mayBeExport ? names : respell(names, mapping, storedNames);
    validateColumns(columns, mapping);
    const renamed = columns.filter((name, at) => name !== names[at]);
    const notes = [
      ...(record.number > 1
        ? [`The header is line ${record.number}. Earlier lines are skipped.`]
        : []),
      ...(renamed.length > 0
        ? [`These fields differ in case from their columns: ${show(renamed)}.`]
        : []),
    ];
    return { record, delimiters, columns, mayBeExport, notes };
  } catch (error) {
    throw new SplitError(record.number, getErrorMessage(error));
  }
}

const isSameName = (one: string, other: string): boolean =>
  one.toLowerCase() === other.toLowerCase();

/**
 * Gives each column the letter case that its field has in the options or in the stored rows. If
 * only the file capitalizes the key, its other capitalized names are headings too, and become lower
 * case.
 */
function respell(
  names: readonly (string | null)[],
  mapping: RecordMapping,
  storedNames: readonly string[],
): (string | null)[] {
  const known = [...listNamedFields(mapping), ...storedNames];
  const hasHeadings = mapping.key.some((one) => one === one.toLowerCase() && !names.includes(one));
  return names.map((name) => {
    if (name === null || known.includes(name)) return name;
    const field = known.find((one) => isSameName(one, name) && !names.includes(one));
    const isCamelCase = /\p{Ll}\p{Lu}/u.test(name);
    return field ?? (hasHeadings && !isCamelCase ? name.toLowerCase() : name);
  });
}

function validateColumns(columns: readonly (string | null)[], mapping: RecordMapping): void {
  const names = columns.filter((name) => name !== null);
  const absent = listNamedFields(mapping).find((name) => !names.includes(name));
  if (absent !== undefined)
    throw new Error(
      `The header must name the columns, but ${showValue(absent)} is not among ${show(names)}. A header is the first full line of a UTF-8 file, with commas, semicolons, tabs or bars between the names`,
    );
  if (new Set(names).size < names.length)
    throw new Error("Two columns have the same name. Rename one");
}
