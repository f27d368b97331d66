import { statSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { readCertificate } from "@octopii/certificates";
import type { BackupInfo, BackupProgress } from "@octopii/core/internal";
import { openBackup, type StoreDescription } from "@octopii/store/admin";
import { usageError } from "../command/command.js";
import { connect } from "../config/client-config.js";
import { CliError } from "../errors.js";
import { type ProgressLine, withProgress } from "../lane/progress.js";
import { printNote, writeAndDrain } from "../terminal/output.js";
import {
  type AdminCall,
  describeStore,
  formatRowCount,
  type TableRow,
  validateTables,
} from "./calls.js";
import { CsvLayout } from "./csv-layout.js";
import {
  createExportHeader,
  describeOmissions,
  type ExportHeader,
  endMark,
} from "./export-header.js";
import { showValue } from "./json.js";
import { formatLine } from "./lines.js";
import { replaceFile, withTemporaryDirectory } from "./replace-file.js";
import { TableCopier } from "./table-copier.js";

export const chunkChars: number = 64 * 1024;

export type ExportFormat = "jsonl" | "csv";

/** Turns rows into text. */
interface Formatter {
  readonly head: string;
  formatRow(row: TableRow): string;
  /** Warnings about values that the file does not hold exactly. */
  readonly losses: readonly string[];
}

/** The rows of one revision. */
interface Source {
  readonly header: ExportHeader;
  /** Each call yields all rows again. */
  rows(): AsyncIterable<TableRow>;
}

/** The state of one export. */
export interface Export extends Pick<AdminCall, "io" | "json"> {
  /** A path, or "-" for stdout. */
  readonly file: string;
  readonly format: ExportFormat;
  readonly progress: ProgressLine;
  readonly signal: AbortSignal;
}

/** @param tables - Empty for all that an import can write. */
export async function exportCluster(
  file: string,
  tables: readonly string[],
  call: AdminCall,
  format: ExportFormat = inferFormat(file),
): Promise<void> {
  const store = await describeStore(call);
  validateExport(file, format, tables, store);
  // A backup is consistent at any rate of writes, but only an admin certificate may take one. All
  // others, including that of a development node, read the live tables instead.
  const isAdmin = readCertificate(call.config.credentials.certificate).role === "admin";
  const exportThrough = isAdmin ? exportThroughBackup : exportThroughCopy;
  await runExport(file, format, call, (run) =>
    withTemporaryDirectory("export", run.signal, (directory) =>
      exportThrough(join(directory, "rows"), { store, tables, call }, run),
    ),
  );
}

/** What to export from a running store. */
interface LiveRequest {
  readonly store: StoreDescription;
  readonly tables: readonly string[];
  readonly call: AdminCall;
}

export async function takeBackup(
  path: string,
  call: Pick<AdminCall, "config" | "timeoutMs">,
  { io, progress, signal }: Export,
): Promise<BackupInfo> {
  const client = await connect(call.config, call.timeoutMs);
  try {
    // A node of an earlier release has no files, and refuses the call.
    const files = await client.files.list({ limit: 1, signal }).catch(() => []);
    if (files.length > 0)
      io.stderr.write('The export leaves out the replicated files. "octopii backup" has them.\n');
    const onProgress = (done: BackupProgress) => progress.update("Taking a backup", done);
    return await client.backup(path, { signal, onProgress, files: false });
  } finally {
    await client.close();
  }
}

async function exportThroughBackup(
  path: string,
  { store, tables, call }: LiveRequest,
  run: Export,
): Promise<void> {
  const { signal } = run;
  await takeBackup(path, call, run);
  const backup = await openBackup(path);
  const saved = await backup.describe({ signal });
  validateVersion(saved);
  // A backup lists only the tables that have rows.
  const stored = saved.tables.map(({ name }) => name);
  const empty = store.tables
    .filter(({ name }) => !stored.includes(name))
    .map((table) => ({ ...table, isEmpty: true }));
  const all = { ...saved, tables: [...saved.tables, ...empty] };
  const header = createExportHeader(all, selectTables(all, tables));
  const selected = stored.filter((name) => header.tables.includes(name));
  await writeRows({ header, rows: () => backup.rows(selected) }, run);
}

async function exportThroughCopy(
  path: string,
  { store, tables, call }: LiveRequest,
  run: Export,
): Promise<void> {
  const names = selectTables(store, tables);
  const internal = names.find((name) => name[0] === "$");
  if (internal !== undefined)
    throw usageError(
      `${internal} has no revisions, so its export needs a certificate with the admin role`,
    );
  const file = await open(path, "ax+", 0o600);
  try {
    const copier = new TableCopier(file, call, run.signal);
    const copied = await copier.copy(names, store.revision, (rows) =>
      run.progress.show(`Reading  ${formatRowCount(rows)}`),
    );
    validateVersion(copied);
    // A deploy may have added a table meanwhile, which the header must then list as omitted.
    const header = createExportHeader(copied, names);
    await writeRows({ header, rows: () => copier.rows() }, run);
  } finally {
    await file.close();
  }
}

/** @param tables - Empty for all that an import can write. */
export async function exportBackup(
  file: string,
  tables: readonly string[],
  path: string,
  output: Pick<AdminCall, "io" | "json">,
  format: ExportFormat = inferFormat(file),
): Promise<void> {
  const backup = await openBackup(path);
  const store = await backup.describe();
  validateExport(file, format, tables, store);
  validateTarget(file, path);
  const header = createExportHeader(store, selectTables(store, tables));
  await runExport(file, format, output, (run) =>
    writeRows({ header, rows: () => backup.rows(header.tables) }, run),
  );
}

/** Throws if `file` is the backup at `path`. */
export function validateTarget(file: string, path: string): void {
  const [source, target] = [path, file].map((one) => statSync(one, { throwIfNoEntry: false }));
  if (source?.ino === target?.ino && source?.dev === target?.dev)
    throw usageError(`The export would replace the backup ${path}. Name another file`);
}

const inferFormat = (file: string): ExportFormat => (/\.csv$/i.test(file) ? "csv" : "jsonl");

function validateExport(
  file: string,
  format: ExportFormat,
  tables: readonly string[],
  store: StoreDescription,
): void {
  validateTables(tables, store);
  validateVersion(store);
  if (store.tables.some(({ name }) => name === file))
    throw usageError(`${file} is a table. Name the file first: data export ${file}.jsonl ${file}`);
  if (/\.(tsv|xlsx?|sql)$/i.test(file))
    throw usageError(
      `Cannot write ${file}, because an export is JSON Lines or CSV. Name a .jsonl or .csv file`,
    );
  if (format === "csv" && tables.length !== 1)
    throw usageError(`A CSV file holds one table. Name it: data export ${file} TABLE`);
}

const selectTables = ({ tables }: StoreDescription, names: readonly string[]): string[] =>
  tables
    .filter(({ name, isReadOnly }) => (names.length === 0 ? !isReadOnly : names.includes(name)))
    .map(({ name }) => name);

/** An export states one version, so an import would migrate already converted rows again. */
function validateVersion({ version, isMigrating }: StoreDescription): void {
  if (!isMigrating) return;
  const message = `The rows are partly migrated from version ${version} to ${version + 1}. Export them when the migration has finished, or from another backup.`;
  throw new CliError("OCTOPII_CLI_FAILED", message);
}

export async function runExport(
  file: string,
  format: ExportFormat,
  { io, json }: Pick<AdminCall, "io" | "json">,
  write: (run: Export) => Promise<void>,
): Promise<void> {
  await withProgress(io, "The export was interrupted.", async (progress, signal) => {
    try {
      await write({ file, format, io, json, progress, signal });
    } catch (error) {
      // The next program in a pipeline does not see the exit code. Write a line that is not JSON,
      // so that it fails instead of accepting a truncated export.
      if (file === "-" && io.stdout.writable) io.stdout.write("The export is incomplete.\n");
      throw signal.aborted ? signal.reason : error;
    }
  });
}

async function createFormatter(
  { header, rows }: Source,
  { file, format, io, signal }: Export,
): Promise<Formatter> {
  if (format === "jsonl") {
    const head = `${showValue({ $export: header })}\n`;
    return { head, formatRow: (row) => `${formatLine(row.table, row)}\n`, losses: [] };
  }
  const layout = new CsvLayout(file === "-" && io.stdout.isTTY === true);
  for await (const row of rows()) {
    signal.throwIfAborted();
    layout.add(row);
  }
  return {
    head: layout.formatHead(),
    formatRow: (row) => layout.formatRow(row),
    losses: layout.describeLosses(),
  };
}

async function writeRows(source: Source, run: Export): Promise<void> {
  const { io, progress, signal } = run;
  const { header } = source;
  const { revision } = header;
  const { head, formatRow, losses } = await createFormatter(source, run);
  let rows = 0;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = head;
    for await (const row of source.rows()) {
      signal.throwIfAborted();
      chunk += formatRow(row);
      rows++;
      if (chunk.length < chunkChars) continue;
      yield chunk;
      chunk = "";
      progress.show(`Exporting  ${formatRowCount(rows)}`);
    }
    yield run.format === "jsonl" ? `${chunk}${endMark}\n` : chunk;
  }
  if (!(await writeChunks(formatChunks(), run))) return;
  if (run.format === "csv")
    printNote(
      io.stderr,
      `CSV has no end mark, so an import cannot detect a truncated file. It records neither types nor that the rows are from version ${header.version} of the store ${header.store}. For an exact copy, export JSON Lines.\n`,
    );
  for (const loss of losses) io.stderr.write(`${loss}\n`);
  // Leaving out a table is worth a warning only if the user did not choose it.
  const isChosen = header.omitted.every(({ reason }) => reason === "not selected");
  if (isChosen) printNote(io.stderr, describeOmissions(header));
  else io.stderr.write(describeOmissions(header));
  printSummary(`${formatRowCount(rows)} of revision ${revision}`, { rows, revision }, run);
}

/** @returns False if the reader of stdout has closed it. */
export async function writeChunks(
  chunks: AsyncIterable<string>,
  { file, io, progress, signal }: Export,
): Promise<boolean> {
  if (file !== "-") await replaceFile(file, chunks, signal);
  else for await (const chunk of chunks) if (!(await writeAndDrain(io.stdout, chunk))) return false;
  progress.clear();
  return true;
}

export function printSummary(subject: string, result: object, { file, io, json }: Export): void {
  const isStdout = file === "-";
  const text = `Exported ${subject} to ${isStdout ? "stdout" : file}.`;
  printNote(isStdout ? io.stderr : io.stdout, `${json ? JSON.stringify(result) : text}\n`);
}
