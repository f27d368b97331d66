import { accessSync, constants, type Stats, statSync } from "node:fs";
import { basename } from "node:path";
import { createShippingLane, isLaneError, type TransferResult } from "@octopii/shipping-lane";
import { type Command, type Io, parseCommandLine, usageError } from "../command.js";
import { clientConfigDefault } from "../config/client-config.js";
import { reasonOf } from "../config/config-file.js";
import { CliError, describeError } from "../errors.js";
import { openTransport, reach } from "../lane/endpoint.js";
import { Interruption } from "../lane/interruption.js";
import { ProgressLine, summary } from "../lane/progress.js";

const help = `Sends files to a node, or to octopii receive: checked, and safe on the other
side's disk when this ends.

usage: octopii send FILE... --to ADDRESS [OPTIONS]

  --to ADDRESS     host:port of a node that has an inbox, or of octopii receive
  --name NAME      what the file is called there; default its own name. For one
                   file only
  --config FILE    who we are: a JSON file with "cluster", "certificate",
                   "privateKey", "authorities" and perhaps "transport", such as
                   a node's or a client's; default ${clientConfigDefault},
                   which octopii dev writes
  --json           print a JSON object per file, not its SHA-256 and its name
  --help           print this

examples:
  octopii send report.pdf --to 10.0.0.2:7001
  octopii send *.png --to 127.0.0.1:7700 --config node-2.json --json

Progress goes to stderr. If a transfer is interrupted, send the file again: only
what is missing travels. Until it is whole, nothing has its name over there.
A file that is too large, or whose name is taken or not allowed, is not sent;
the files after it are.

Exit code: 0 all were sent; 1 one was not, and stderr says why; 2 bad input.
`;

interface Sending {
  readonly files: readonly string[];
  readonly to: string;
  readonly name: string | null;
  readonly config: string;
  readonly json: boolean;
}

export const sendCommand: Command = {
  name: "send",
  summary: "send files to a node, or to octopii receive",
  async run(args, io) {
    const text = { type: "string" } as const;
    const options = { to: text, name: text, config: text, json: { type: "boolean" } } as const;
    const { help: wantsHelp, values, positionals } = parseCommandLine("send", args, options, true);
    if (wantsHelp) {
      io.stdout.write(help);
      return 0;
    }
    const { to, name, config } = values;
    if (positionals.length === 0) throw usageError("Name the files to send", "send");
    if (typeof to !== "string") throw usageError("--to ADDRESS is missing", "send");
    if (typeof name === "string" && positionals.length > 1)
      throw usageError("--name goes with one file", "send");
    const sending: Sending = {
      files: positionals,
      to,
      name: typeof name === "string" ? name : null,
      config: typeof config === "string" ? config : clientConfigDefault,
      json: values.json === true,
    };
    return send(sending, io);
  },
};

/** @returns the exit code. */
async function send({ files, to, name, config, json }: Sending, io: Io): Promise<0 | 1> {
  const remedies =
    config === clientConfigDefault
      ? { unreadable: "run octopii dev in this directory, or give --config FILE" }
      : {};
  for (const file of files) expectFile(file);
  const transport = openTransport(config, { remedies });
  const lane = createShippingLane();
  const interruption = new Interruption();
  const { signal } = interruption;
  // Closed, not cancelled: the receiver then keeps what it has.
  signal.addEventListener("abort", () => void lane.close());
  try {
    const connection = await reach(transport, to, signal);
    const line = new ProgressLine(io);
    let code: 0 | 1 = 0;
    for (const file of files) {
      try {
        const result = await lane.sendFile(connection, file, {
          ...(name !== null && { name }),
          onProgress: (progress) => line.tell(file, progress),
        });
        line.say(`${result.name} is at ${result.peer.name}: ${summary(result)}`);
        io.stdout.write(
          `${json ? JSON.stringify(toJson(result)) : `${result.checksum}  ${result.name}`}\n`,
        );
      } catch (error) {
        // The same command, run again, has to get past what it delivered the first time, and past what will never be taken.
        if (!isLaneError(error) || !isOfOneFile(error.code, files.length)) throw error;
        line.say(`octopii: ${file}: ${describeError(error)}`);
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

/** A lone file's bad name is bad input. */
function isOfOneFile(code: string, fileCount: number): boolean {
  return (
    code === "OCTOPII_LANE_EXISTS" ||
    code === "OCTOPII_LANE_TOO_LARGE" ||
    (code === "OCTOPII_LANE_NAME_INVALID" && fileCount > 1)
  );
}

/** @throws {CliError} `USAGE` for what cannot be sent: better before the first of several has gone than after it. */
function expectFile(path: string): void {
  let stats: Stats;
  try {
    accessSync(path, constants.R_OK);
    stats = statSync(path);
  } catch (error) {
    throw new CliError("OCTOPII_CLI_USAGE", `${reasonOf(error, path)}; nothing was sent.`, {
      cause: error,
    });
  }
  if (stats.isFile()) return;
  const what = stats.isDirectory()
    ? "a directory; name the files in it"
    : "no ordinary file; send a copy of it";
  throw new CliError("OCTOPII_CLI_USAGE", `${path} is ${what}.`);
}

/** A result as `--json` prints it, here and by `octopii receive`. */
export function toJson({ peer, durationMs, ...result }: TransferResult): object {
  return { ...result, peer: peer.name, nodeId: peer.nodeId, durationMs: Math.round(durationMs) };
}
