import { type ParseArgsConfig, parseArgs } from "node:util";

type Options = NonNullable<ParseArgsConfig["options"]>;

/** A parsed command line: option values by name, and positional arguments. */
export interface CommandLine {
  readonly values: Readonly<Record<string, string | boolean | undefined>>;
  readonly positionals: readonly string[];
}

/**
 * Parses this process's arguments. `--help` prints `help` and exits with code 0. An invalid
 * argument exits with code 2.
 */
export function parseCommandLine(
  help: string,
  options: Options,
  allowPositionals = false,
): CommandLine {
  try {
    const { values, positionals } = parseArgs({
      options: { ...options, help: { type: "boolean", short: "h" } },
      allowPositionals,
    });
    if (values.help !== true) return { values: values as CommandLine["values"], positionals };
    process.stdout.write(`${help.trim()}\n`);
    process.exit(0);
  } catch (error) {
    exitWithUsageError(error instanceof Error ? error.message : String(error));
  }
}

/** Prints `message` to stderr and exits with code 2. */
export function exitWithUsageError(message: string): never {
  process.stderr.write(`${message}\nTry --help.\n`);
  process.exit(2);
}
