import { type BackupInfo, decodeTypedState, readBackupState } from "@octopii/core/internal";
import { systemClock } from "@octopii/system";
import { cannotExportError } from "../backup/create-replay-machine.ts";
import type { ClusterCall } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { inputError, usageError } from "../errors.ts";
import { printSummary } from "../terminal/output.ts";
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
import { exportFormat } from "./export-header.ts";
import { showValue } from "./json.ts";
import { type StateLine, splitState } from "./split-state.ts";

/**
 * Exports through a backup, so the node checks that permission, and the state is of one index.
 *
 * The first line has the machine's name, its state version and the log index. An item of an array
 * or a set has its position as its key. A file without the end mark is truncated.
 */
export async function exportTypedCluster(request: ExportRequest, call: ClusterCall): Promise<void> {
  const { isTyped } = await fetchLeaderStatus(call);
  if (!isTyped) throw cannotExportError();
  validateRequest(request);
  await runLiveExport(request, async (path, run) =>
    writeState(path, await takeBackup(path, call.client, run), run),
  );
}

export async function exportTypedBackup(
  request: ExportRequest,
  path: string,
  backup: BackupInfo,
): Promise<void> {
  if (!backup.isTyped) throw cannotExportError();
  validateRequest(request);
  validateTarget(request.file, path);
  await runExport(request, (run) => writeState(path, backup, run));
}

function validateRequest({ file, tables, format }: ExportRequest): void {
  if (tables.length > 0)
    throw usageError("A typed machine has no tables, and is exported whole. Name only the file");
  if (format === "csv" || /\.([ct]sv|xlsx?|sql)$/i.test(file))
    throw usageError(
      "A typed machine is exported only as JSON Lines. Name a .jsonl file, without --format",
    );
}

async function writeState(path: string, backup: BackupInfo, run: Export): Promise<void> {
  const { progress, signal } = run;
  const { stateMachine, index, cluster } = backup;
  await warnOfFiles(path, run);
  progress.show("Reading the state");
  const { state, version, fields } = await decodeTypedState(readState(path, signal));
  const createdAt = new Date(systemClock.wallTime()).toISOString();
  const header = { format: exportFormat, stateMachine, version, index, cluster, createdAt };
  const formatter: Formatter<StateLine> = {
    head: `${showValue({ $export: header })}\n`,
    formatItem: formatStateLine,
    formatCount: (count) => `${count} values`,
  };
  const values = await writeItems(splitState(state, fields), formatter, run);
  if (values === undefined) return;
  printSummary(run, { values, index }, `Exported the state at log index ${index}`);
}

async function* readState(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for await (const chunk of readBackupState(path)) {
    signal.throwIfAborted();
    yield chunk;
  }
}

function formatStateLine(line: StateLine): string {
  try {
    return `${showValue(line)}\n`;
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    const message = `The line of ${showValue(line.path)} cannot be written (${cause.message}). Keep a large collection in a Map, whose rows get their own lines.`;
    throw inputError(message, { cause });
  }
}
