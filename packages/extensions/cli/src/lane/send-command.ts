import { accessSync, constants, type Stats, statSync } from "node:fs";
import { basename, resolve } from "node:path";
import { noopLogger, sanitizeText } from "@octopii/common";
import type { Connection } from "@octopii/interfaces";
import {
  createShippingLane,
  isLaneError,
  type LaneError,
  type OnProgress,
  type ShippingLane,
  type TransferResult,
} from "@octopii/shipping-lane";
import type { Command } from "commander";
import { integerParser } from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { withInterruption } from "../command/interruption.ts";
import { defaultClientConfigPath } from "../config/client-config.ts";
import { describeFileError } from "../config/config-file.ts";
import { createTransportOption, type TransportChoice } from "../config/select-transport.ts";
import { describeError, inputError, usageError } from "../errors.ts";
import { type Output, printResult } from "../terminal/output.ts";
import { connectTo, openTransport } from "./endpoint.ts";
import { formatSummary, ProgressLine } from "./progress.ts";

const help = `
When the command succeeds, every file is verified and synced to the receiver's
disk. A file appears under its name only once it is complete. If a transfer is
interrupted, run the command again to send only the missing part. A file that is
too large, or whose name is taken or invalid, is skipped. Progress goes to
stderr.

A directory arrives with its modes and times at "octopii receive --recursive",
and with its symbolic links at "octopii receive --links". If a link or special
file is left out, the rest is sent, and the command names it and exits with 1.

The file "-" is stdin, which cannot be resumed. Its name at the receiver is
"stdin" unless you pass --name.

The configuration needs "cluster", "certificate", "privateKey", "authorities"
and optionally "transport". Any node or client configuration works.

Examples:
  octopii send report.pdf --to 10.0.0.2:7700
  octopii send *.png --to 127.0.0.1:7700 --config node-2.json --json
  octopii send site --to 10.0.0.2:7700
  tar c photos | octopii send - --name photos.tar --to 10.0.0.2:7700

Exit codes: 0 all files were sent; 1 a file was not sent; 2 invalid input.`;

export const interruptedMessage = "Interrupted. Send the file again to resume the transfer.";

interface SendOptions {
  readonly to: string;
  readonly name?: string;
  readonly maxBytesPerSecond?: number;
  readonly transport?: TransportChoice;
  readonly config?: string;
}

export function addSendCommand(program: Command): void {
  program
    .command("send <files...>")
    .requiredOption("--to <address>", 'host:port of "octopii receive"')
    .option("--name <name>", "file name at the receiver; for a single file only")
    .option("--max-bytes-per-second <n>", "rate limit (default: none)", integerParser(1))
    .option(
      "--config <file>",
      `the sender's credentials (default: the secret in the variables, or ${defaultClientConfigPath})`,
    )
    .addOption(createTransportOption())
    .option("--json", "print a JSON object per file instead of its SHA-256 and name")
    .addHelpText("after", help)
    .action(toAction(send));
}

/** @returns The exit code. */
async function send(
  output: Output,
  files: readonly string[],
  { to, name, config, transport: override, maxBytesPerSecond = 0 }: SendOptions,
): Promise<0 | 1> {
  const { io } = output;
  if (name !== undefined && files.length > 1) throw usageError("--name requires a single file");
  if (files.includes("-") && files.length > 1)
    throw usageError('"-" (stdin) cannot be combined with other files');
  const directories = new Set(
    files.filter((file) => file !== "-" && statSource(file).isDirectory()),
  );
  const transport = await openTransport(config, override);
  const lane = createShippingLane({ logger: noopLogger }, { maxBytesPerSecond });
  const sendAll = async (signal: AbortSignal): Promise<0 | 1> => {
    // Close the lane instead of cancelling the transfer, so that the receiver keeps the partial
    // file.
    signal.addEventListener("abort", () => void lane.close());
    const connection = await connectTo(transport, to, signal);
    const line = new ProgressLine(io);
    let code: 0 | 1 = 0;
    for (const file of files) {
      try {
        if (directories.has(file)) {
          const skipped = await sendDirectory({ lane, connection, line, output }, file, name);
          if (skipped > 0) code = 1;
          continue;
        }
        const onProgress: OnProgress = (progress) => line.update(file, progress);
        const result = await (file === "-"
          ? lane.sendStream(connection, io.stdin, { name: name ?? "stdin", onProgress })
          : lane.sendFile(connection, file, { ...(name !== undefined && { name }), onProgress }));
        line.printLine(`Sent ${result.name} to ${result.peer.name}: ${formatSummary(result)}`);
        printResult(output, toJson(result), `${result.checksum}  ${result.name}`);
      } catch (error) {
        // Continue with the next file, so that a rerun gets past files that were already delivered
        // or will always be rejected.
        if (!isLaneError(error) || !isPerFileError(error, files.length)) throw error;
        line.printLine(`octopii: ${file}: ${describeError(error)}`);
        printResult(output, { event: "failed", name: name ?? basename(file), code: error.code });
        code = 1;
      }
    }
    return code;
  };
  try {
    return await withInterruption(interruptedMessage, (signal) =>
      sendAll(signal).catch((error: unknown) => {
        throw signal.aborted ? signal.reason : error;
      }),
    );
  } finally {
    await lane.close();
    await transport.close();
  }
}

const skipReasons: Readonly<Record<string, string>> = {
  "special-file": "it is a socket, pipe or device",
  "partial-file": "it belongs to an unfinished transfer",
};

/** Sends a directory, prints the result, and returns the number of skipped entries. */
async function sendDirectory(
  context: { lane: ShippingLane; connection: Connection; line: ProgressLine; output: Output },
  directory: string,
  name = basename(resolve(directory)),
): Promise<number> {
  const { lane, connection, line, output } = context;
  const startedAt = performance.now();
  const onProgress: OnProgress = (progress) => line.update(directory, progress);
  const result = await lane.sendDirectory(connection, directory, { name, onProgress });
  const durationMs = Math.round(performance.now() - startedAt);
  for (const { path, reason } of result.skipped)
    line.printLine(
      `octopii: Skipped ${name}/${sanitizeText(path, path.length)}: ${skipReasons[reason] ?? reason}.`,
    );
  const { peer } = connection;
  const fields = { name, ...result, peer: peer.name, nodeId: peer.nodeId, durationMs };
  line.printLine(`Sent ${name}/ to ${peer.name}: ${formatSummary(fields)}`);
  printResult(output, fields, `${name}/`);
  return result.skipped.length;
}

/**
 * Whether to skip the current file and continue. If there is only one file, an invalid name is
 * thrown instead, so that the command exits with code 2.
 */
function isPerFileError({ code, details }: LaneError, fileCount: number): boolean {
  return (
    (code === "OCTOPII_LANE_REJECTED" && details.failedEntries !== undefined) ||
    code === "OCTOPII_LANE_EXISTS" ||
    code === "OCTOPII_LANE_TOO_LARGE" ||
    (code === "OCTOPII_LANE_NAME_INVALID" && fileCount > 1)
  );
}

/**
 * Checks that a file can be sent, so that the command fails before any transfer starts.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if it is not a readable regular file or directory.
 */
function statSource(path: string): Stats {
  let stats: Stats;
  try {
    accessSync(path, constants.R_OK);
    stats = statSync(path);
  } catch (error) {
    throw inputError(`${describeFileError(error, path)}. Nothing was sent.`, {
      cause: error,
    });
  }
  if (stats.isFile() || stats.isDirectory()) return stats;
  throw inputError(`${path} is not a regular file. Send a copy of it instead.`);
}

/** Converts a result to the `--json` output of `octopii send` and `octopii receive`. */
export function toJson({ peer, durationMs, ...result }: TransferResult): object {
  return { ...result, peer: peer.name, nodeId: peer.nodeId, durationMs: Math.round(durationMs) };
}
