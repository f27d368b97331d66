import { open } from "node:fs/promises";
import { readCertificate } from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import type { NodeStatus } from "@octopii/core";
import { openBackup, type StoreDescription } from "@octopii/store/admin";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { connect } from "../config/client-config.ts";
import { failedError, usageError } from "../errors.ts";
import { printNote, printSummary } from "../terminal/output.ts";
import { type AdminCall, formatRowCount, type TableRow, validateTables } from "./calls.ts";
import { CsvLayout } from "./csv-layout.ts";
import {
  type Export,
  type ExportRequest,
  type Formatter,
  runExport,
  runLiveExport,
  takeBackup,
  validateTarget,
  warnOfFiles,
  writeItems,
} from "./export-file.ts";
import {
  createExportHeader,
  describeOmissions,
  type ExportHeader,
  formatLine,
} from "./export-header.ts";
import { showValue } from "./json.ts";
import { TableCopier } from "./table-copier.ts";

export async function exportCluster(
  request: ExportRequest,
  store: StoreDescription,
  call: AdminCall,
): Promise<void> {
  validateExport(request, store);
  // A backup is consistent at any rate of writes, but only an admin certificate may take one. All
  // others, including that of a development node, read the live tables instead.
  const isAdmin = readCertificate(call.config.credentials.certificate).role === "admin";
  const exportThrough = isAdmin ? exportThroughBackup : exportThroughCopy;
  await runLiveExport(request, (path, run) => exportThrough(path, store, call, run));
}

async function exportThroughBackup(
  path: string,
  store: StoreDescription,
  call: AdminCall,
  run: Export,
): Promise<void> {
  await using client = await connect(call.config, call.timeoutMs);
  await takeBackup(path, client, run);
  const backup = await openBackup(path);
  const saved = await backup.describe({ signal: run.signal });
  validateVersion(saved);
  await warnOfFiles(path, run);
  // A backup lists only the tables that have rows.
  const stored = saved.tables.map(({ name }) => name);
  const empty = store.tables
    .filter(({ name }) => !stored.includes(name))
    .map((table) => ({ ...table, isEmpty: true }));
  const all = { ...saved, tables: [...saved.tables, ...empty] };
  const header = createExportHeader(all, selectTables(all, run.tables));
  const selected = stored.filter((name) => header.tables.includes(name));
  await writeRows(header, () => backup.rows(selected), run);
}

async function exportThroughCopy(
  path: string,
  store: StoreDescription,
  call: AdminCall,
  run: Export,
): Promise<void> {
  const names = selectTables(store, run.tables);
  const internal = names.find((name) => name[0] === "$");
  if (internal !== undefined)
    throw usageError(
      `${internal} has no revisions, so its export needs a certificate with the admin role`,
    );
  await using file = await open(path, "ax+", 0o600);
  const copier = new TableCopier(file, call, run.signal);
  const copied = await copier.copy(names, store.revision, (rows) =>
    run.progress.show(`Reading  ${formatRowCount(rows)}`),
  );
  validateVersion(copied);
  // This client may not be allowed to list the files, but every role may read their number.
  await fetchStatus(call).then(
    (status) => warnOfFiles(status, run),
    (error: unknown) =>
      call.io.stderr.write(
        `The export leaves out any replicated files. Cannot count them: ${getErrorMessage(error)}\n`,
      ),
  );
  // A deploy may have added a table meanwhile, which the header must then list as omitted.
  await writeRows(createExportHeader(copied, names), () => copier.rows(), run);
}

async function fetchStatus(call: AdminCall): Promise<NodeStatus> {
  await using client = await connect(call.config);
  return await fetchLeaderStatus({ ...call, client });
}

export async function exportBackup(request: ExportRequest, path: string): Promise<void> {
  const backup = await openBackup(path);
  const store = await backup.describe();
  validateExport(request, store);
  validateTarget(request.file, path);
  const header = createExportHeader(store, selectTables(store, request.tables));
  await runExport(request, async (run) => {
    await warnOfFiles(path, run);
    await writeRows(header, () => backup.rows(header.tables), run);
  });
}

function validateExport({ file, format, tables }: ExportRequest, store: StoreDescription): void {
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
  throw failedError(
    `The rows are partly migrated from version ${version} to ${version + 1}. Export them when the migration has finished, or from another backup.`,
  );
}

/** @param readRows - Yields the rows of one revision. Each call yields all of them again. */
async function writeRows(
  header: ExportHeader,
  readRows: () => AsyncIterable<TableRow>,
  run: Export,
): Promise<void> {
  const { io } = run;
  const { revision } = header;
  const csv = run.format === "csv" ? await layOutCsv(readRows(), run) : undefined;
  const formatter: Formatter<TableRow> = {
    head: csv?.formatHead() ?? `${showValue({ $export: header })}\n`,
    formatItem: (row) => csv?.formatRow(row) ?? `${formatLine(row.table, row)}\n`,
    formatCount: formatRowCount,
  };
  const rows = await writeItems(readRows(), formatter, run);
  if (rows === undefined) return;
  if (csv !== undefined) {
    printNote(
      io.stderr,
      `CSV has no end mark, so an import cannot detect a truncated file. It records neither types nor that the rows are from version ${header.version} of the store ${header.store}. For an exact copy, export JSON Lines.\n`,
    );
    for (const loss of csv.describeLosses()) io.stderr.write(`${loss}\n`);
  }
  // Leaving out a table is worth a warning only if the user did not choose it.
  const isChosen = header.omitted.every(({ reason }) => reason === "not selected");
  if (isChosen) printNote(io.stderr, describeOmissions(header));
  else io.stderr.write(describeOmissions(header));
  printSummary(run, { rows, revision }, `Exported ${formatRowCount(rows)} of revision ${revision}`);
}

async function layOutCsv(
  rows: AsyncIterable<TableRow>,
  { file, io, signal }: Export,
): Promise<CsvLayout> {
  const layout = new CsvLayout(file === "-" && io.stdout.isTTY === true);
  for await (const row of rows) {
    signal.throwIfAborted();
    layout.add(row);
  }
  return layout;
}
