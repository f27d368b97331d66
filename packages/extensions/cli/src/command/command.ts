import type { Command } from "commander";
import { type CliError, inputError } from "../errors.js";
import { suggest } from "./suggest.js";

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
  return inputError(`${problem.replace(/\.$/, "")}; add --help for usage.`);
}

/**
 * Runs `action` if no subcommand is given, and suggests a name for a mistyped one. Commander's own
 * `isDefault` would report the typo as an excess argument of the default subcommand.
 *
 * Call this after adding the subcommands, or they inherit `allowExcessArguments`.
 */
export function setDefaultAction(group: Command, action: () => Promise<void>): void {
  group.allowExcessArguments().action(() => {
    const [unknown] = group.args;
    if (unknown === undefined) return action();
    const names = group.commands.map((command) => command.name());
    throw usageError(`unknown command '${unknown}'${suggest(unknown, names)}`);
  });
}

/** Converts the `RangeError` for an invalid cluster or client name into a usage error. */
export async function withUsageErrors<T>(create: () => Promise<T>): Promise<T> {
  try {
    return await create();
  } catch (error) {
    if (error instanceof RangeError) throw usageError(error.message);
    throw error;
  }
}
