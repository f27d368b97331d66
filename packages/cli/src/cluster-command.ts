import type { Client } from "@octopii/core";
import {
  type Command,
  type CommandLine,
  type Io,
  type Options,
  parseCommandLine,
  wholeNumber,
} from "./command.js";
import {
  type ClientConfig,
  clientConfigDefault,
  connect,
  readClientConfig,
} from "./config/client-config.js";

/** What a command has to ask a running cluster with. */
export interface ClusterCall {
  readonly client: Client;
  readonly config: ClientConfig;
  /** By `--timeout`, in milliseconds; undefined if that was not given. */
  readonly timeoutMs: number | undefined;
  readonly json: boolean;
  readonly io: Io;
}

/** A command that asks something of a running cluster. */
interface ClusterCommand<Request> {
  readonly name: string;
  readonly summary: string;
  readonly help: string;
  /** Besides `--config`, `--timeout`, `--json` and `--help`. */
  readonly options?: Options;
  /** Reads the command line, before anything is asked of the cluster. @throws {CliError} `USAGE`. */
  readonly parse: (line: CommandLine) => Request;
  /** @returns the exit code. */
  readonly run: (request: Request, call: ClusterCall) => Promise<number>;
}

/** The command, with a client that is connected before it runs and closed after it. */
export function clusterCommand<Request>({
  name,
  summary,
  help,
  options,
  parse,
  run,
}: ClusterCommand<Request>): Command {
  const all: Options = {
    ...options,
    config: { type: "string" },
    timeout: { type: "string" },
    json: { type: "boolean" },
  };
  return {
    name,
    summary,
    async run(args, io) {
      const line = parseCommandLine(name, args, all, true);
      if (line.help) {
        io.stdout.write(help);
        return 0;
      }
      const request = parse(line);
      const { config: path, timeout, json } = line.values;
      const timeoutMs =
        typeof timeout === "string"
          ? 1_000 * wholeNumber(name, "timeout", timeout, 1, 86_400)
          : undefined;
      const config = readClientConfig(typeof path === "string" ? path : clientConfigDefault);
      const client = connect(config);
      try {
        return await run(request, { client, config, timeoutMs, json: json === true, io });
      } finally {
        await client.close();
      }
    },
  };
}
