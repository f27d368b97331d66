import { join } from "node:path";
import { type BackupInfo, decodeTypedState, readBackupState } from "@octopii/core/internal";
import { systemClock } from "@octopii/system";
import { cannotExportError } from "../backup/create-replay-machine.js";
import type { ClusterCall } from "../client/cluster-command.js";
import { fetchLeaderStatus } from "../client/leader-status.js";
import { usageError } from "../command/command.js";
import { inputError } from "../errors.js";
import { printNote } from "../terminal/output.js";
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
  /** Paths such as `rooms.*.messages`. */
  readonly split?: readonly string[];
}

type BackupFile = BackupInfo & { readonly path: string };

/** A longer line causes a hint on stderr. It does not affect the file. */
const longLineChars = 1024 * 1024;

/** Exports through a backup, so the node checks that permission, and the state is of one index. */
export async function exportTypedCluster(request: ExportRequest, call: ClusterCall): Promise<void> {
  const { isTyped } = await fetchLeaderStatus(call.client, call.config, call.timeoutMs);
  if (!isTyped) throw cannotExportError();
  validateRequest(request);
  await runExport(request.file, "jsonl", call, (run) =>
    withTemporaryDirectory("export", run.signal, async (directory) => {
      const path = join(directory, "backup");
      const info = await takeBackup(path, call, run);
      await writeState({ ...info, path }, request, run);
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
  await runExport(request.file, "jsonl", output, (run) => writeState(backup, request, run));
}

function validateRequest({ file, tables, format }: ExportRequest): void {
  if (tables.length > 0)
    throw usageError("A typed machine has no tables, and is exported whole. Name only the file");
  if (format === "csv" || /\.([ct]sv|xlsx?|sql)$/i.test(file))
    throw usageError(
      "A typed machine is exported only as JSON Lines. Name a .jsonl file, without --format",
    );
}

async function writeState(backup: BackupFile, request: ExportRequest, run: Export): Promise<void> {
  const { io, progress, signal } = run;
  const { stateMachine, index, cluster } = backup;
  progress.show("Reading the state");
  const { state, version, fields } = await decodeTypedState(readState(backup.path, signal));
  const createdAt = new Date(systemClock.wallTime()).toISOString();
  const header = { format: 1, stateMachine, version, index, cluster, createdAt };
  const patterns = (request.split ?? []).map((text) => text.split("."));
  const unused = new Set(patterns);
  function select(path: StateLine["path"]): boolean {
    const matching = patterns.filter((pattern) => matches(pattern, path));
    for (const pattern of matching) unused.delete(pattern);
    return matching.length > 0;
  }
  let values = 0;
  let longLine: StateLine | undefined;
  async function* formatChunks(): AsyncGenerator<string> {
    let chunk = `${showValue({ $export: header })}\n`;
    for (const line of splitState(state, fields, select)) {
      const text = formatStateLine(line);
      if (text.length > longLineChars) longLine ??= line;
      chunk += `${text}\n`;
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
  for (const pattern of unused)
    io.stderr.write(`Warning: --split ${pattern.join(".")} matches no collection.\n`);
  if (longLine !== undefined)
    printNote(io.stderr, `${describeLongLine(longLine, "exceeds 1 MiB")}\n`);
  printSummary(`the state at log index ${index}`, { values, index }, run);
}

async function* readState(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for await (const chunk of readBackupState(path)) {
    signal.throwIfAborted();
    yield chunk;
  }
}

const matches = (pattern: readonly string[], path: StateLine["path"]): boolean =>
  pattern.length === path.length &&
  pattern.every((key, at) => key === "*" || key === String(path[at]));

function formatStateLine(line: StateLine): string {
  try {
    return showValue(line);
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw inputError(describeLongLine(line, `cannot be written (${cause.message})`), { cause });
  }
}

const describeLongLine = ({ path }: StateLine, problem: string): string =>
  `The line of ${showValue(path)} ${problem}. If it holds a large collection, name that with --split, as in --split 'rooms.*.messages'.`;
