import { mkdtempSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readCertificate } from "@octopii/certificates";
import type { BackupProgress } from "@octopii/core";
import { openBackup, type Row, type StoreDescription } from "@octopii/store/admin";
import { usageError } from "../command.js";
import { connect } from "../config/client-config.js";
import { CliError } from "../errors.js";
import { Interruption } from "../interruption.js";
import { ProgressLine } from "../lane/progress.js";
import { writeAndDrain } from "../output.js";
import { runQuery } from "../requests.js";
import { type AdminCall, describeStore, formatRowCount, validateTables } from "./calls.js";
import { createExportHeader, describeOmissions, type ExportHeader } from "./export-header.js";
import { showValue } from "./json.js";
import { formatLine } from "./lines.js";
import { replaceFile, withTemporaryPath } from "./replace-file.js";

const chunkChars = 64 * 1024;

type TableRow = Row & { readonly table: string };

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
  const { config, timeoutMs } = call;
  const store = await describeStore(call);
  validateExport(file, tables, store);
  await runExport(file, call, async (run) => {
    const { progress, signal } = run;
    // A backup gives a consistent view, but only an admin certificate may take one. All others,
    // including that of a development node, scan the live tables instead.
    if (readCertificate(config.credentials.certificate).role !== "admin") {
      const header = createExportHeader(store, tables);
      return writeRows(scanUnchanged(store, header.tables, call), header, run);
    }
    const directory = mkdtempSync(join(tmpdir(), "octopii-export-"));
    await withTemporaryPath(directory, signal, async () => {
      const path = join(directory, "backup");
      const client = connect(config, timeoutMs);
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
      const header = createExportHeader({ ...saved, tables: [...saved.tables, ...empty] }, tables);
      const selected = stored.filter((name) => header.tables.includes(name));
      await writeRows(backup.rows(selected), header, run);
    });
  });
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
  const header = createExportHeader(store, tables);
  await runExport(file, output, (run) => writeRows(backup.rows(header.tables), header, run));
}

function validateExport(file: string, tables: readonly string[], store: StoreDescription): void {
  validateTables(tables, store);
  validateVersion(store);
  if (store.tables.some(({ name }) => name === file))
    throw usageError(`${file} is a table. Name the file first: data export ${file}.jsonl ${file}`);
  if (/\.(csv|tsv|xlsx?|sql)$/i.test(file))
    throw usageError(`Cannot write ${file}, because an export is JSON Lines. Name a .jsonl file`);
}

/** An export states one version, so an import would migrate already converted rows again. */
function validateVersion({ version, isMigrating }: StoreDescription): void {
  if (!isMigrating) return;
  const message = `The rows are partly migrated from version ${version} to ${version + 1}. Export them when the migration has finished, or from another backup.`;
  throw new CliError("OCTOPII_CLI_FAILED", message);
}

/**
 * Yields the rows of a running store, page by page. Throws at the end if the store's revision has
 * changed, because the pages may then be inconsistent with each other.
 */
async function* scanUnchanged(
  store: StoreDescription,
  tables: readonly string[],
  call: AdminCall,
): AsyncGenerator<TableRow> {
  for (const table of tables) {
    let cursor: string | undefined;
    do {
      const selection = { table, cursor, limit: 1_000 };
      const page = await runQuery((timeoutMs) => call.client.scan(selection, { timeoutMs }), call);
      for (const row of page.rows) yield { table, ...row };
      cursor = page.cursor;
    } while (cursor !== undefined);
  }
  if ((await describeStore(call)).revision === store.revision) return;
  const message =
    "The store changed during the export. Try again, or use a certificate with the admin role, which exports from a backup.";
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
  source: AsyncIterable<TableRow>,
  header: ExportHeader,
  { file, io, json, progress, signal }: Export,
): Promise<void> {
  const { revision } = header;
  let rows = 0;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = `${showValue({ $export: header })}\n`;
    for await (const row of source) {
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
