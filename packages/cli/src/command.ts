import { CliError } from "./errors.js";

/** The standard streams and environment of the process. Tests substitute their own. */
export interface Io {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The state of one invocation of the program, passed to every command. */
export interface CommandContext {
  readonly io: Io;
  /** Starts at 0. A command sets it to report a failure without throwing. */
  exitCode: number;
}

/** Creates an `OCTOPII_CLI_INVALID_INPUT` error whose message refers the user to `--help`. */
export function usageError(problem: string): CliError {
  return new CliError(
    "OCTOPII_CLI_INVALID_INPUT",
    `${problem.replace(/\.$/, "")}; add --help for usage.`,
  );
}
