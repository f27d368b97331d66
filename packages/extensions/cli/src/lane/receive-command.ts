import { setTimeout as pause } from "node:timers/promises";
import { formatLogLine, noopLogger, sanitizeText } from "@octopii/common";
import type { Connection, Logger } from "@octopii/interfaces";
import { createShippingLane } from "@octopii/shipping-lane";
import { type Command, Option } from "commander";
import { integerParser } from "../command/argument-parsers.js";
import type { CommandContext, Io } from "../command/command.js";
import { Interruption } from "../command/interruption.js";
import { createTransportOption, type TransportChoice } from "../config/select-transport.js";
import { CliError, describeError } from "../errors.js";
import { openTransport } from "../lane/endpoint.js";
import { type InboxEvent, type InboxOptions, openInbox, pipeFirstOffer } from "../lane/inbox.js";
import { formatSummary, ProgressLine } from "../lane/progress.js";
import { withExactStdout } from "../terminal/output.js";
import { formatSize } from "../terminal/text.js";
import { toJson } from "./send-command.js";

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

interface ReceiveOptions extends InboxOptions {
  readonly transport?: TransportChoice;
  readonly config: string;
  readonly listen: string;
  readonly directory: string;
  readonly count?: number;
  readonly json?: boolean;
  readonly stdout?: boolean;
}

export function addReceiveCommand(program: Command, { io }: CommandContext): void {
  program
    .command("receive")
    .description("Receive files into a directory")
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
    .action((options: ReceiveOptions) =>
      withExactStdout(options.stdout === true, io, () => receive(options, io)),
    );
}

async function receive(options: ReceiveOptions, io: Io): Promise<void> {
  const { config, listen, directory, stdout = false, json = false } = options;
  const { count = stdout ? 1 : Number.POSITIVE_INFINITY } = options;
  const transport = await openTransport(config, options.transport, { mustListen: true });
  const interruption = new Interruption("Interrupted. Send the file again to resume the transfer.");
  const line = new ProgressLine(io);
  const lane = createShippingLane({ logger: createFileWarningLogger(line) });
  const connections = new Set<Promise<unknown>>();
  let ended = 0;
  let pipeError: unknown = null;
  let finish: () => void = () => undefined;
  const over = new Promise<void>((resolve) => {
    finish = resolve;
    interruption.signal.addEventListener("abort", () => resolve());
  });
  const onEvent = (update: InboxEvent): void => {
    const { aborted, reason } = interruption.signal;
    const event = update.event === "failed" && aborted ? { ...update, error: reason } : update;
    if (stdout && event.event === "failed") pipeError = event.error;
    else report(event, line, options, io);
    if (event.event === "received" || pipeError !== null) ended += 1;
    if (ended >= count) finish();
  };
  try {
    const onOffer = stdout
      ? pipeFirstOffer(io.stdout, options, onEvent)
      : await openInbox(directory, options, onEvent);
    lane.onOffer = (offer) =>
      offer.peer.role === "read-only"
        ? offer.reject("a read-only client may not send files. Use a read-write certificate.")
        : onOffer(offer);
    const onConnection = (connection: Connection): void => {
      connections.add(connection.closed);
      void connection.closed.then(() => connections.delete(connection.closed));
      lane.serve(connection);
    };
    const { address } = await transport.listen({ address: listen, onConnection });
    const action = stdout ? "writing to stdout" : `storing files in ${directory}`;
    line.printLine(`Listening on ${address} and ${action}. Press Ctrl-C to stop.`);
    if (json) io.stdout.write(`${JSON.stringify({ event: "listening", address })}\n`);
    await over;
    // Wait briefly for the senders to disconnect, so that the last one gets its acknowledgement.
    if (ended >= count)
      await Promise.race([
        Promise.all(connections),
        pause(disconnectTimeoutMs, null, { ref: false }),
      ]);
    // With `--stdout`, an interruption leaves the output incomplete, so it must not exit with 0.
    else if (stdout) interruption.signal.throwIfAborted();
    // Wrap the error to exit with 1. Code 2 would blame this command's input for a sender's
    // mistake.
    if (pipeError !== null) throw new CliError("OCTOPII_CLI_FAILED", describeError(pipeError));
  } finally {
    interruption.release();
    await lane.close();
    await transport.close();
  }
}

/** Prints the lane's warnings about files. {@link report} describes the transfers that fail. */
function createFileWarningLogger(line: ProgressLine): Logger {
  return {
    ...noopLogger,
    warn(fields, message) {
      if ("peer" in fields) return;
      line.printLine(formatLogLine(new Date().toISOString(), "warn", message, fields));
    },
  };
}

function report(update: InboxEvent, line: ProgressLine, options: ReceiveOptions, io: Io): void {
  const { json = false, stdout = false } = options;
  if (update.event === "progress")
    return line.update(`${update.name} from ${update.peer}`, update.progress);
  if (update.event === "failed") {
    // The message may contain a path that the sender chose.
    const message = sanitizeText(describeError(update.error), 8_192);
    line.printLine(`octopii: Failed to receive ${update.name} from ${update.peer}: ${message}`);
    const { code = null } = update.error as { code?: string };
    if (json)
      io.stdout.write(
        `${JSON.stringify({ event: "failed", name: update.name, peer: update.peer, code })}\n`,
      );
    return;
  }
  const { result } = update;
  const { name, path, peer, directory } = result;
  if (directory !== undefined) {
    const totals = `${formatSize(directory.bytes)}, ${directory.skippedEntries} skipped`;
    line.printLine(`Received ${name}/ from ${peer.name}: ${totals}`);
    const fields = { name, path, ...directory, peer: peer.name, nodeId: peer.nodeId };
    io.stdout.write(`${json ? JSON.stringify({ event: "received", ...fields }) : `${path}/`}\n`);
    return;
  }
  line.printLine(`Received ${result.name} from ${result.peer.name}: ${formatSummary(result)}`);
  if (stdout) return;
  io.stdout.write(
    `${json ? JSON.stringify({ event: "received", ...toJson(result) }) : `${result.checksum}  ${result.path}`}\n`,
  );
}
