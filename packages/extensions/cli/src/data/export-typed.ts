import { join } from "node:path";
import { type BackupInfo, decodeTypedState, readBackupState } from "@octopii/core/internal";
import { systemClock } from "@octopii/system";
import { cannotExportError } from "../backup/create-replay-machine.js";
import type { ClusterCall } from "../client/cluster-command.js";
import { fetchLeaderStatus } from "../client/leader-status.js";
import { usageError } from "../command/command.js";
import { inputError } from "../errors.js";
import {
  chunkChars,
  type Export,
  type ExportFormat,
  printSummary,
  runExport,
  takeBackup,
  validateTarget,
  writeChunks,
} from "./export.js";
import { endMark } from "./export-header.js";
import { showValue } from "./json.js";
import { withTemporaryDirectory } from "./replace-file.js";
import { type StateLine, splitState } from "./split-state.js";

/** The arguments and options of `octopii data export`. */
export interface ExportRequest {
  readonly file: string;
  readonly tables: readonly string[];
  readonly format?: ExportFormat;
}

type BackupFile = BackupInfo & { readonly path: string };

/** Exports through a backup, so the node checks that permission, and the state is of one index. */
export async function exportTypedCluster(request: ExportRequest, call: ClusterCall): Promise<void> {
  const { isTyped } = await fetchLeaderStatus(call.client, call.config, call.timeoutMs);
  if (!isTyped) throw cannotExportError();
  validateRequest(request);
  await runExport(request.file, "jsonl", call, (run) =>
    withTemporaryDirectory("export", run.signal, async (directory) => {
      const path = join(directory, "backup");
      const info = await takeBackup(path, call, run);
      await writeState({ ...info, path }, run);
    }),
  );
}

export async function exportTypedBackup(
  request: ExportRequest,
  backup: BackupFile,
  output: Pick<Export, "io" | "json">,
): Promise<void> {
  if (!backup.isTyped) throw cannotExportError();
  validateRequest(request);
  validateTarget(request.file, backup.path);
  await runExport(request.file, "jsonl", output, (run) => writeState(backup, run));
}

function validateRequest({ file, tables, format }: ExportRequest): void {
  if (tables.length > 0)
    throw usageError("A typed machine has no tables, and is exported whole. Name only the file");
  if (format === "csv" || /\.([ct]sv|xlsx?|sql)$/i.test(file))
    throw usageError(
      "A typed machine is exported only as JSON Lines. Name a .jsonl file, without --format",
    );
}

async function writeState(backup: BackupFile, run: Export): Promise<void> {
  const { progress, signal } = run;
  const { stateMachine, index, cluster } = backup;
  progress.show("Reading the state");
  const { state, version, fields } = await decodeTypedState(readState(backup.path, signal));
  const createdAt = new Date(systemClock.wallTime()).toISOString();
  const header = { format: 1, stateMachine, version, index, cluster, createdAt };
  let values = 0;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = `${showValue({ $export: header })}\n`;
    for (const line of splitState(state, fields)) {
      chunk += `${formatStateLine(line)}\n`;
      values++;
      if (chunk.length < chunkChars) continue;
      yield chunk;
      signal.throwIfAborted();
      chunk = "";
      progress.show(`Exporting  ${values} values`);
    }
    yield `${chunk}${endMark}\n`;
  }
  if (!(await writeChunks(formatChunks(), run))) return;
  printSummary(`the state at log index ${index}`, { values, index }, run);
}

async function* readState(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for await (const chunk of readBackupState(path)) {
    signal.throwIfAborted();
    yield chunk;
  }
}

function formatStateLine(line: StateLine): string {
  try {
    return showValue(line);
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    const message = `The line of ${showValue(line.path)} cannot be written (${cause.message}). Keep a large collection in a Map, whose rows get their own lines.`;
    throw inputError(message, { cause });
  }
}
