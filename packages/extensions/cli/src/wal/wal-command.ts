import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isWalrusError } from "@octopii/walrus";
import {
  containsWalrus,
  type DumpedRecord,
  dumpWalrus,
  inspectWalrus,
  type Progress,
  repairWalrus,
  verifyWalrus,
} from "@octopii/walrus/tools";
import type { Command } from "commander";
import { parsePath } from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { describeError } from "../errors.ts";
import { validateDirectoryOwner } from "../files/ownership.ts";
import { type Io, isBrokenPipe, type Output, printResult } from "../terminal/output.ts";

const help = `
Examples:
  octopii wal verify data/node-1/log
  octopii wal dump data/node-1/log --json | grep truncate

Only repair modifies the log. It requires that no process has the log open, and
must run as the user who owns the log. dump, verify and repair print progress to
stderr. info reads only as much as opening the log does.

A cluster member with a corrupt log needs no repair: at its next start it
quarantines the log, and the leader sends it the data again. The same happens
after a repair that loses data. Without a quorum of other voters, see
"octopii recover".

Exit codes: 0 the log is intact or was repaired; 1 the log is corrupt or
missing, or a writer removed segments during a dump; 2 invalid input, including
a log that is in use.`;

/** Progress is printed each time this many more bytes have been read. */
const progressBytes = 256 * 1024 * 1024;

interface RepairOptions {
  readonly dryRun?: boolean;
  readonly acceptLoss?: boolean;
}

const subcommands = [
  { name: "info", description: "Summarise the segments, topics and cursors", action: info },
  { name: "dump", description: "Print every record, one per line", action: dump },
  { name: "verify", description: "Read and check every byte", action: verify },
  {
    name: "repair",
    description: "Copy the intact entries into a new log and report losses",
    action: repair,
  },
] as const;

export function addWalCommand(program: Command): void {
  const wal = program
    .command("wal")
    .option("--json", "print JSON; for dump, one object per line")
    .addHelpText("after", help);
  for (const { name, description, action } of subcommands) {
    const command = wal.command(name);
    if (name === "repair") {
      command
        .option("--dry-run", "report the losses and change nothing")
        .option("--accept-loss", "allow reading the topics that may have lost entries");
    }
    command
      .description(description)
      .argument("<dir>", "directory of the log", parsePath)
      .action(
        toAction(async (output, directory: string, options: RepairOptions) => {
          try {
            return await action(output, directory, options);
          } catch (error) {
            // A corrupt log normally gives exit code 2 (invalid input). These commands exist to
            // find corruption, so they report it with 1.
            if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) throw error;
            output.io.stderr.write(`octopii: ${describeError(error)}\n`);
            return 1;
          }
        }),
      );
  }
}

async function info(output: Output, directory: string): Promise<number> {
  const log = await inspectWalrus(directory);
  if (log === null) return reportMissingLog(directory, output.io);
  const { logId, clean, tornBytes, bytes, liveBytes, segments, topics, formatVersion } = log;
  const tail = tornBytes > 0 ? `, with a torn tail of ${tornBytes} bytes` : "";
  const lines = [
    `log ${logId}, format ${formatVersion}, ${clean ? "closed cleanly" : `open or crashed${tail}`}`,
    `${bytes} bytes (about ${liveBytes} live) in ${segments.length} segments`,
  ];
  for (const { number, bytes: size, runs } of segments)
    lines.push(`  segment ${number}: ${size} bytes${runs === null ? ", not sealed" : ""}`);
  for (const { name, first, next, cursors } of topics) {
    const places = Object.entries(cursors).map(
      ([cursor, position]) => `, ${JSON.stringify(cursor)} at ${position}`,
    );
    lines.push(
      `  topic ${JSON.stringify(name)}: ${next - first} entries, [${first}, ${next})${places.join("")}`,
    );
  }
  printResult(output, log, lines.join("\n"));
  return 0;
}

async function dump({ json, io }: Output, directory: string): Promise<number> {
  if (!(await containsWalrus(directory))) return reportMissingLog(directory, io);
  const { stdout } = io;
  const output = new AbortController();
  const stop = (error: unknown): void => output.abort(error);
  const print = (record: DumpedRecord): void => {
    output.signal.throwIfAborted();
    stdout.write(formatRecord(record, json));
  };
  stdout.once("error", stop);
  try {
    const { isComplete } = await dumpWalrus(directory, print, {
      onProgress: createProgressPrinter(io),
      ready: () => waitForDrain(io, output),
    });
    output.signal.throwIfAborted();
    if (isComplete) return 0;
    io.stderr.write(
      "octopii: Segments were removed during the dump, so records may be missing. Redirect the dump to a file, or close the log first.\n",
    );
    return 1;
  } catch (error) {
    if (!isBrokenPipe(error)) throw error;
  } finally {
    stdout.removeListener("error", stop);
  }
  return 0;
}

/** Resolves when stdout can accept more data, or when the output is aborted. */
async function waitForDrain({ stdout }: Io, output: AbortController): Promise<void> {
  if (stdout.writableNeedDrain)
    await once(stdout, "drain", { signal: output.signal }).catch((error: unknown) =>
      output.abort(error),
    );
}

function formatRecord(record: DumpedRecord, json = false): string {
  if (json) return `${JSON.stringify(record)}\n`;
  const { segment, offset, type, topic, index, bytes, cursor, next } = record;
  const rest = cursor === undefined ? `${bytes} bytes` : JSON.stringify(cursor);
  const indexes = next === undefined ? index : `[${index}, ${next})`;
  return `${segment}:${offset} ${type} ${JSON.stringify(topic)} ${indexes} ${rest}\n`;
}

async function verify(output: Output, directory: string): Promise<number> {
  const { io } = output;
  const report = await verifyWalrus(directory, { onProgress: createProgressPrinter(io) });
  if (report.logId === null && report.problem === null) return reportMissingLog(directory, io);
  const { problem, ...rest } = report;
  const lines: string[] = [];
  if (problem === null) {
    const { segments, bytes, frames, records, tornBytes } = report;
    const tail = tornBytes > 0 ? `; the next open truncates a torn tail of ${tornBytes} bytes` : "";
    lines.push(
      `intact: ${records} records in ${frames} frames, ${bytes} bytes in ${segments} segments${tail}`,
    );
    for (const { file, offset, problem: what } of report.deadCorruption)
      lines.push(`${file} is corrupt at offset ${offset}, but no live data is affected: ${what}`);
  } else lines.push(`corrupt: ${problem.message}`);
  const details = problem && { code: problem.code, message: problem.message, ...problem.details };
  printResult(output, { ...rest, problem: details }, lines.join("\n"));
  return report.valid ? 0 : 1;
}

async function repair(
  output: Output,
  directory: string,
  { dryRun = false, acceptLoss = false }: RepairOptions,
): Promise<number> {
  const { io } = output;
  validateDirectoryOwner(directory);
  if (!(await containsWalrus(directory))) return reportMissingLog(directory, io);
  const report = await repairWalrus(directory, {
    dryRun,
    acceptLoss,
    onProgress: createProgressPrinter(io),
  });
  const lines: string[] = [];
  const accepts = acceptLoss && !dryRun;
  if (!report.changed && !accepts) lines.push("The log is intact; nothing was changed.");
  if (report.problem !== null) lines.push(`found: ${report.problem}`);
  for (const { topic, first, next } of report.lost)
    lines.push(`lost: entries ${first} to ${next - 1} of topic ${JSON.stringify(topic)}`);
  for (const loss of report.otherLosses) lines.push(`lost: ${loss}`);
  for (const { topic, first, next, movedTo, mayBeReplaced } of report.moved) {
    const caution = mayBeReplaced ? "; lost records may have replaced some of them" : "";
    lines.push(
      `moved: entries ${first} to ${next - 1} of topic ${JSON.stringify(topic)} to topic ${JSON.stringify(movedTo)}${caution}`,
    );
  }
  for (const topic of report.suspectTopics)
    lines.push(`suspect: topic ${JSON.stringify(topic)} may be incomplete`);
  if (accepts) lines.push("Any loss is accepted; every topic can be read.");
  else if (report.suspectTopics.length > 0)
    lines.push("Reading a suspect topic fails until you run this again with --accept-loss.");
  if (dryRun && report.changed) lines.push("This was a dry run; nothing was changed.");
  if (report.newLogId !== null)
    lines.push(
      `The log has a new ID, ${report.newLogId}, because data may have been lost. If it belongs to a cluster member, that node quarantines it at its next start, and the leader repairs the node. Without a quorum of other voters, see "octopii recover".`,
    );
  if (report.backup !== null) lines.push(`The original files are in ${report.backup}.`);
  printResult(output, report, lines.join("\n") || undefined);
  return 0;
}

function reportMissingLog(directory: string, io: Io): number {
  const inner = join(directory, "log");
  io.stderr.write(
    `octopii: No log found in ${directory}${existsSync(inner) ? `; a node keeps its log in ${inner}` : ""}.\n`,
  );
  return 1;
}

function createProgressPrinter({ stderr }: Io): (progress: Progress) => void {
  let reportedBytes = 0;
  return ({ bytes, totalBytes }) => {
    if (bytes < reportedBytes + progressBytes) return;
    reportedBytes = bytes;
    stderr.write(`${Math.floor((bytes / totalBytes) * 100)} % of ${totalBytes} bytes\n`);
  };
}
