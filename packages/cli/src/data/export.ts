import { mkdtempSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readCertificate } from "@octopii/certificates";
import type { BackupProgress } from "@octopii/core";
import { openBackup, type StoreDescription } from "@octopii/store/admin";
import { usageError } from "../command.js";
import { connect } from "../config/client-config.js";
import { CliError } from "../errors.js";
import { Interruption } from "../interruption.js";
import { ProgressLine } from "../lane/progress.js";
import { writeAndDrain } from "../output.js";
import {
  type AdminCall,
  describeStore,
  formatRowCount,
  type TableRow,
  validateTables,
} from "./calls.js";
import { createExportHeader, describeOmissions, type ExportHeader } from "./export-header.js";
import { showValue } from "./json.js";
import { formatLine } from "./lines.js";
import { replaceFile, withTemporaryPath } from "./replace-file.js";
import { TableCopier } from "./table-copier.js";

const chunkChars = 64 * 1024;

/** The rows of one revision. */
interface Source {
  readonly header: ExportHeader;
  /** Each call yields all rows again. */
  rows(): AsyncIterable<TableRow>;
}

/** The state of one export. */
interface Export extends Pick<AdminCall, "io" | "json"> {
  /** A path, or "-" for stdout. */
  readonly file: string;
  readonly progress: ProgressLine;
  readonly signal: AbortSignal;
}

/** @param tables - Empty for all that an import can write. */
export async function exportCluster(
  file: string,
  tables: readonly string[],
  call: AdminCall,
): Promise<void> {
  const store = await describeStore(call);
  validateExport(file, tables, store);
  // A backup is consistent at any rate of writes, but only an admin certificate may take one. All
  // others, including that of a development node, read the live tables instead.
  const isAdmin = readCertificate(call.config.credentials.certificate).role === "admin";
  const exportThrough = isAdmin ? exportThroughBackup : exportThroughCopy;
  await runExport(file, call, (run) => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-export-"));
    return withTemporaryPath(directory, run.signal, () =>
      exportThrough(join(directory, "rows"), { store, tables, call }, run),
    );
  });
}

/** What to export from a running store. */
interface LiveRequest {
  readonly store: StoreDescription;
  readonly tables: readonly string[];
  readonly call: AdminCall;
}

async function exportThroughBackup(
  path: string,
  { store, tables, call }: LiveRequest,
  run: Export,
): Promise<void> {
  const { progress, signal } = run;
  const client = connect(call.config, call.timeoutMs);
  try {
    const onProgress = (done: BackupProgress) => progress.update("Taking a backup", done);
    await client.backup(path, { signal, onProgress });
  } finally {
    await client.close();
  }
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
): Promise<void> {
  const backup = await openBackup(path);
  const store = await backup.describe();
  validateExport(file, tables, store);
  const [source, target] = [path, file].map((one) => statSync(one, { throwIfNoEntry: false }));
  if (source?.ino === target?.ino && source?.dev === target?.dev)
    throw usageError(`The export would replace the backup ${path}. Name another file`);
  const header = createExportHeader(store, selectTables(store, tables));
  await runExport(file, output, (run) =>
    writeRows({ header, rows: () => backup.rows(header.tables) }, run),
  );
}

function validateExport(file: string, tables: readonly string[], store: StoreDescription): void {
  validateTables(tables, store);
  validateVersion(store);
  if (store.tables.some(({ name }) => name === file))
    throw usageError(`${file} is a table. Name the file first: data export ${file}.jsonl ${file}`);
  if (/\.(csv|tsv|xlsx?|sql)$/i.test(file))
    throw usageError(`Cannot write ${file}, because an export is JSON Lines. Name a .jsonl file`);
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

async function runExport(
  file: string,
  { io, json }: Pick<AdminCall, "io" | "json">,
  write: (run: Export) => Promise<void>,
): Promise<void> {
  const progress = new ProgressLine(io);
  const interruption = new Interruption("The export was interrupted.");
  const { signal } = interruption;
  try {
    await write({ file, io, json, progress, signal });
  } catch (error) {
    // The next program in a pipeline does not see the exit code. Write a line that is not JSON, so
    // that it fails instead of accepting a truncated export.
    if (file === "-" && io.stdout.writable) io.stdout.write("The export is incomplete.\n");
    throw signal.aborted ? signal.reason : error;
  } finally {
    progress.clear();
    interruption.release();
  }
}

async function writeRows(
  source: Source,
  { file, io, json, progress, signal }: Export,
): Promise<void> {
  const { header } = source;
  const { revision } = header;
  let rows = 0;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = `${showValue({ $export: header })}\n`;
    for await (const row of source.rows()) {
      signal.throwIfAborted();
      chunk += `${formatLine(row.table, row)}\n`;
      rows++;
      if (chunk.length < chunkChars) continue;
      yield chunk;
      chunk = "";
      progress.show(`Exporting  ${formatRowCount(rows)}`);
    }
    yield chunk;
  }
  const isStdout = file === "-";
  if (!isStdout) await replaceFile(file, formatChunks(), signal);
  else
    for await (const chunk of formatChunks()) if (!(await writeAndDrain(io.stdout, chunk))) return;
  progress.clear();
  io.stderr.write(describeOmissions(header));
  const text = `Exported ${formatRowCount(rows)} of revision ${revision} to ${isStdout ? "stdout" : file}.`;
  (isStdout ? io.stderr : io.stdout).write(`${json ? JSON.stringify({ rows, revision }) : text}\n`);
}
