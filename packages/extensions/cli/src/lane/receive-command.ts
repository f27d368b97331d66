import { access, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { formatLogLine, getErrorCode, noopLogger, onAbort, sanitizeText } from "@octopii/common";
import type { Connection, Logger } from "@octopii/interfaces";
import {
  createShippingLane,
  type IncomingOffer,
  type OnProgress,
  type SaveResult,
  type SinkFunction,
} from "@octopii/shipping-lane";
import { type Command, Option } from "commander";
import { integerParser } from "../command/argument-parsers.ts";
import { toAction } from "../command/command.ts";
import { withInterruption } from "../command/interruption.ts";
import { describeFileError } from "../config/config-file.ts";
import { createTransportOption, type TransportChoice } from "../config/select-transport.ts";
import { describeError, failedError, inputError } from "../errors.ts";
import { type Io, type Output, printResult, withExactStdout } from "../terminal/output.ts";
import { formatSize } from "../terminal/text.ts";
import { openTransport } from "./endpoint.ts";
import { formatSummary, ProgressLine } from "./progress.ts";
import { interruptedMessage, toJson } from "./send-command.ts";

const help = `
Accepts files from the cluster's nodes and its admin and read-write clients,
until Ctrl-C. Unlike a node, it does not know which certificates are revoked.
A file appears only once it is complete, verified and synced to disk.
An interrupted transfer is kept as .octopii-lane-* and can be resumed within
three days.

With --recursive, a sender can also add files to every subdirectory, so use a
dedicated --directory. A received directory is reported once it is complete, and
counts as one file.

With --stdout, the first transfer is written to stdout as it arrives, and the
command then exits. The output is complete and verified only if the exit code
is 0.

The configuration needs "cluster", "certificate", "privateKey", "authorities"
and optionally "transport". The certificate must be a node certificate: see
"octopii certs issue --node".

Examples:
  octopii receive --config node-9.json --listen 0.0.0.0:7700 --directory inbox
  octopii receive --config node-9.json --listen 127.0.0.1:0 --count 1 --json
  octopii receive --config node-9.json --listen 0.0.0.0:7700 --stdout | tar x

Exit codes: 0 stopped on request or after --count files; 1 failure; 2 invalid
input.`;

/** How long to wait for senders to disconnect after the last file has arrived. */
const disconnectTimeoutMs = 2_000;

interface ReceiveOptions {
  readonly replace?: boolean;
  readonly recursive?: boolean;
  readonly links?: boolean;
  readonly maxBytes?: number;
  readonly transport?: TransportChoice;
  readonly config: string;
  readonly listen: string;
  readonly directory: string;
  readonly count?: number;
  readonly json?: boolean;
  readonly stdout?: boolean;
}

export function addReceiveCommand(program: Command): void {
  program
    .command("receive")
    .requiredOption("--config <file>", "configuration with the receiver's credentials")
    .requiredOption("--listen <address>", "host:port to listen on; port 0 picks a free port")
    .option("--directory <dir>", "where to store files; created if missing", ".")
    .option("--replace", "overwrite existing files instead of rejecting the transfer")
    .option("--recursive", "accept directories too")
    .addOption(
      new Option("--links", "like --recursive, with the links that stay in a directory").implies({
        recursive: true,
      }),
    )
    .option("--max-bytes <n>", "reject larger files (default: 64 GiB)", integerParser(0))
    .option("--count <n>", "exit after receiving this many files", integerParser(1))
    .addOption(createTransportOption())
    .option("--json", "print a JSON object per event instead of each file's SHA-256 and path")
    .addOption(
      new Option("--stdout", "write one transfer to stdout, then exit").conflicts([
        "directory",
        "replace",
        "recursive",
        "links",
        "count",
        "json",
      ]),
    )
    .addHelpText("after", help)
    .action(
      toAction(({ io }, options: ReceiveOptions) =>
        withExactStdout(options.stdout === true, io, () => receive(options, io)),
      ),
    );
}

async function receive(options: ReceiveOptions, io: Io): Promise<void> {
  const { config, listen, directory, stdout, json } = options;
  const { count = stdout ? 1 : Number.POSITIVE_INFINITY } = options;
  const transport = await openTransport(config, options.transport, { mustListen: true });
  const line = new ProgressLine(io);
  const lane = createShippingLane({ logger: createFileWarningLogger(line) });
  const connections = new Set<Promise<unknown>>();
  const onConnection = (connection: Connection): void => {
    connections.add(connection.closed);
    void connection.closed.then(() => connections.delete(connection.closed));
    lane.serve(connection);
  };
  let isStdoutTaken = false;
  let ended = 0;
  let pipeError: unknown = null;
  const serve = async (signal: AbortSignal): Promise<void> => {
    const over = new Promise<void>((finish) => {
      onAbort(signal, () => finish());
      lane.onOffer = async (offer) => {
        if (offer.peer.role === "read-only")
          return offer.reject(
            "a read-only client may not send files. Use a read-write certificate.",
          );
        if (offer.entries !== null && !options.recursive)
          return offer.reject('only "octopii receive --recursive" accepts a directory.');
        if (isStdoutTaken) return offer.reject("this receiver accepts only one transfer.");
        isStdoutTaken = stdout === true;
        try {
          if (await accept(offer, options, line, io)) ended += 1;
        } catch (error) {
          const cause = signal.aborted ? signal.reason : error;
          if (!stdout) return reportFailure(offer, cause, line, { io, json });
          pipeError = cause;
          ended += 1;
        }
        if (ended >= count) finish();
      };
    });
    if (!stdout) await makeDirectory(directory);
    const { address } = await transport.listen({ address: listen, onConnection });
    const action = stdout ? "writing to stdout" : `storing files in ${directory}`;
    line.printLine(`Listening on ${address} and ${action}. Press Ctrl-C to stop.`);
    printResult({ io, json }, { event: "listening", address });
    await over;
    // Wait briefly for the senders to disconnect, so that the last one gets its acknowledgement.
    if (ended >= count)
      await Promise.race([
        Promise.all(connections),
        pause(disconnectTimeoutMs, null, { ref: false }),
      ]);
    // With `--stdout`, an interruption leaves the output incomplete, so it must not exit with 0.
    else if (stdout) signal.throwIfAborted();
    // Wrap the error to exit with 1. Code 2 would blame this command's input for a sender's
    // mistake.
    if (pipeError !== null) throw failedError(describeError(pipeError));
  };
  try {
    await withInterruption(interruptedMessage, serve);
  } finally {
    await lane.close();
    await transport.close();
  }
}

async function makeDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory, { recursive: true });
    await access(directory);
  } catch (error) {
    const message = `Cannot receive files into ${directory}: ${describeFileError(error, directory)}. Pass the path of a directory.`;
    throw inputError(message, { cause: error });
  }
}

/**
 * Prints the lane's warnings about files. {@link reportFailure} describes the transfers that fail.
 */
function createFileWarningLogger(line: ProgressLine): Logger {
  return {
    ...noopLogger,
    warn(fields, message) {
      if ("peer" in fields) return;
      line.printLine(formatLogLine(new Date().toISOString(), "warn", message, fields));
    },
  };
}

/**
 * Receives an offer, and prints its progress and result.
 * @returns False if it is a part of a directory that is not complete yet.
 */
async function accept(
  offer: IncomingOffer,
  options: ReceiveOptions,
  line: ProgressLine,
  io: Io,
): Promise<boolean> {
  const { maxBytes, replace = false, recursive = false, links = false, stdout, json } = options;
  const { peer } = offer;
  const onProgress: OnProgress = (progress) =>
    line.update(`${offer.name} from ${peer.name}`, progress);
  const limits = { ...(maxBytes !== undefined && { maxBytes }), onProgress };
  // The transfer does not own stdout, so it must neither end nor destroy it.
  const sink: SinkFunction = async (chunks) => {
    for await (const chunk of chunks)
      await new Promise<void>((resolve, reject) => {
        io.stdout.write(chunk, (error) => (error ? reject(error) : resolve()));
      });
  };
  const result: SaveResult = stdout
    ? { ...(await offer.pipeTo(sink, limits)), path: "-" }
    : await offer.saveTo(join(options.directory, offer.name), {
        ...limits,
        replace,
        recursive,
        links,
      });
  const { name, path, directory } = result;
  if (directory !== undefined) {
    const totals = `${formatSize(directory.bytes)}, ${directory.skippedEntries} skipped`;
    line.printLine(`Received ${name}/ from ${peer.name}: ${totals}`);
    const fields = { name, path, ...directory, peer: peer.name, nodeId: peer.nodeId };
    printResult({ io, json }, { event: "received", ...fields }, `${path}/`);
    return true;
  }
  if (offer.entries !== null) return false;
  line.printLine(`Received ${name} from ${peer.name}: ${formatSummary(result)}`);
  if (!stdout)
    printResult(
      { io, json },
      { event: "received", ...toJson(result) },
      `${result.checksum}  ${path}`,
    );
  return true;
}

function reportFailure(
  { name, peer }: IncomingOffer,
  error: unknown,
  line: ProgressLine,
  output: Output,
): void {
  // The message may contain a path that the sender chose.
  const message = sanitizeText(describeError(error), 8_192);
  line.printLine(`octopii: Failed to receive ${name} from ${peer.name}: ${message}`);
  printResult(output, {
    event: "failed",
    name,
    peer: peer.name,
    code: getErrorCode(error) ?? null,
  });
}
