import { accessSync, constants, type Stats, statSync } from "node:fs";
import { basename } from "node:path";
import {
  createShippingLane,
  isLaneError,
  type OnProgress,
  type TransferResult,
} from "@octopii/shipping-lane";
import type { Command } from "commander";
import { integerParser } from "../command/argument-parsers.js";
import { type CommandContext, type Io, usageError } from "../command/command.js";
import { Interruption } from "../command/interruption.js";
import { defaultClientConfigPath } from "../config/client-config.js";
import { describeFileError } from "../config/config-file.js";
import { createTransportOption, type TransportChoice } from "../config/select-transport.js";
import { describeError, inputError } from "../errors.js";
import { connectTo, openTransport } from "../lane/endpoint.js";
import { formatSummary, ProgressLine } from "../lane/progress.js";

const help = `
When the command succeeds, every file is verified and synced to the receiver's
disk. A file appears under its name only once it is complete. If a transfer is
interrupted, run the command again to send only the missing part. A file that is
too large, or whose name is taken or invalid, is skipped. Progress goes to
stderr.

The file "-" is stdin, which cannot be resumed. Its name at the receiver is
"stdin" unless you pass --name.

The configuration needs "cluster", "certificate", "privateKey", "authorities"
and optionally "transport". Any node or client configuration works.

Examples:
  octopii send report.pdf --to 10.0.0.2:7001
  octopii send *.png --to 127.0.0.1:7700 --config node-2.json --json
  tar c photos | octopii send - --name photos.tar --to 10.0.0.2:7001

Exit codes: 0 all files were sent; 1 a file was not sent; 2 invalid input.`;

interface SendOptions {
  readonly to: string;
  readonly name?: string;
  readonly maxBytesPerSecond?: number;
  readonly transport?: TransportChoice;
  readonly config: string;
  readonly json?: true;
}

export function addSendCommand(program: Command, context: CommandContext): void {
  program
    .command("send <files...>")
    .description('Send files to a node or to "octopii receive"')
    .requiredOption("--to <address>", 'host:port of a node with an inbox, or of "octopii receive"')
    .option("--name <name>", "file name at the receiver; for a single file only")
    .option("--max-bytes-per-second <n>", "rate limit (default: none)", integerParser(1))
    .option(
      "--config <file>",
      "configuration with the sender's credentials",
      defaultClientConfigPath,
    )
    .addOption(createTransportOption())
    .option("--json", "print a JSON object per file instead of its SHA-256 and name")
    .addHelpText("after", help)
    .action(async (files: string[], options: SendOptions) => {
      if (options.name !== undefined && files.length > 1)
        throw usageError("--name requires a single file");
      if (files.includes("-") && files.length > 1)
        throw usageError('"-" (stdin) cannot be combined with other files');
      context.exitCode = await send(files, options, context.io);
    });
}

/** @returns The exit code. */
async function send(
  files: readonly string[],
  { to, name, config, transport: override, json, maxBytesPerSecond = 0 }: SendOptions,
  io: Io,
): Promise<0 | 1> {
  for (const file of files) if (file !== "-") assertRegularFile(file);
  const transport = await openTransport(config, override);
  const lane = createShippingLane({}, { maxBytesPerSecond });
  const interruption = new Interruption("Interrupted. Send the file again to resume the transfer.");
  const { signal } = interruption;
  // Close the lane instead of cancelling the transfer, so that the receiver keeps the partial file.
  signal.addEventListener("abort", () => void lane.close());
  try {
    const connection = await connectTo(transport, to, signal);
    const line = new ProgressLine(io);
    let code: 0 | 1 = 0;
    for (const file of files) {
      try {
        const onProgress: OnProgress = (progress) => line.update(file, progress);
        const result = await (file === "-"
          ? lane.sendStream(connection, io.stdin, { name: name ?? "stdin", onProgress })
          : lane.sendFile(connection, file, { ...(name !== undefined && { name }), onProgress }));
        line.printLine(`Sent ${result.name} to ${result.peer.name}: ${formatSummary(result)}`);
        io.stdout.write(
          `${json ? JSON.stringify(toJson(result)) : `${result.checksum}  ${result.name}`}\n`,
        );
      } catch (error) {
        // Continue with the next file, so that a rerun gets past files that were already delivered
        // or will always be rejected.
        if (!isLaneError(error) || !isPerFileError(error.code, files.length)) throw error;
        line.printLine(`octopii: ${file}: ${describeError(error)}`);
        if (json)
          io.stdout.write(
            `${JSON.stringify({ event: "failed", name: name ?? basename(file), code: error.code })}\n`,
          );
        code = 1;
      }
    }
    return code;
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    interruption.release();
    await lane.close();
    await transport.close();
  }
}

/**
 * Whether to skip the current file and continue. If there is only one file, an invalid name is
 * thrown instead, so that the command exits with code 2.
 */
function isPerFileError(code: string, fileCount: number): boolean {
  return (
    code === "OCTOPII_LANE_EXISTS" ||
    code === "OCTOPII_LANE_TOO_LARGE" ||
    (code === "OCTOPII_LANE_NAME_INVALID" && fileCount > 1)
  );
}

/**
 * Checks that a file can be sent, so that the command fails before any transfer starts.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if it is not a readable regular file.
 */
function assertRegularFile(path: string): void {
  let stats: Stats;
  try {
    accessSync(path, constants.R_OK);
    stats = statSync(path);
  } catch (error) {
    throw inputError(`${describeFileError(error, path)}. Nothing was sent.`, {
      cause: error,
    });
  }
  if (stats.isFile()) return;
  const what = stats.isDirectory()
    ? "a directory. Pass the files in it instead"
    : "not a regular file. Send a copy of it instead";
  throw inputError(`${path} is ${what}.`);
}

/** Converts a result to the `--json` output of `octopii send` and `octopii receive`. */
export function toJson({ peer, durationMs, ...result }: TransferResult): object {
  return { ...result, peer: peer.name, nodeId: peer.nodeId, durationMs: Math.round(durationMs) };
}
