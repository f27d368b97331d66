import { arrayOf, aString, checkArgument, withMethods } from "@octopii/common";
import { Command, CommanderError } from "commander";
import { addBackupCommand } from "./backup/backup-command.js";
import { addRecoverCommand } from "./backup/recover-command.js";
import { addRestoreCommand } from "./backup/restore-command.js";
import { addCertsCommand } from "./certs/certs-command.js";
import { addMembersCommand } from "./cluster/members-command.js";
import { addResetTimeCommand } from "./cluster/reset-time-command.js";
import { addSkipCommand } from "./cluster/skip-command.js";
import { addSnapshotCommand } from "./cluster/snapshot-command.js";
import { addTransferCommand } from "./cluster/transfer-command.js";
import { type CommandContext, type Io, usageError } from "./command/command.js";
import { addKvCommand } from "./coordination/kv-command.js";
import { addLockCommand } from "./coordination/lock-command.js";
import { addDashboardCommand } from "./dashboard/dashboard-command.js";
import { addCallCommand } from "./data/call-command.js";
import { addDataCommand } from "./data/data-command.js";
import { addDevCommand } from "./dev/dev-command.js";
import { describeError, getExitCode, oneLine } from "./errors.js";
import { addJobsCommand } from "./jobs/jobs-command.js";
import { addTimersCommand } from "./jobs/timers-command.js";
import { addReceiveCommand } from "./lane/receive-command.js";
import { addSendCommand } from "./lane/send-command.js";
import { addNodeCommand } from "./node/node-command.js";
import { addSchemaCommand } from "./schema/schema-command.js";
import { addStatusCommand } from "./status/status-command.js";
import { escapeOutput, limitBlockedOutput, watchOutput } from "./terminal/output.js";
import { readVersion } from "./version.js";
import { addWalCommand } from "./wal/wal-command.js";

/** In the order in which the help lists them. */
const commands = [
  addDevCommand,
  addNodeCommand,
  addStatusCommand,
  addDataCommand,
  addSchemaCommand,
  addCallCommand,
  addJobsCommand,
  addTimersCommand,
  addDashboardCommand,
  addMembersCommand,
  addTransferCommand,
  addSnapshotCommand,
  addBackupCommand,
  addRestoreCommand,
  addSkipCommand,
  addResetTimeCommand,
  addRecoverCommand,
  addKvCommand,
  addLockCommand,
  addSendCommand,
  addReceiveCommand,
  addCertsCommand,
  addWalCommand,
];

const help = `
Examples:
  octopii dev                    run a three-node cluster on this machine
  octopii kv put colour green    store a value, from another terminal
  octopii data                   list the tables of a local application
  octopii status                 show the status of the nodes

Data goes to stdout; logs and errors go to stderr. NO_COLOR disables colours.

Exit codes: 0 success; 1 failure; 2 invalid input.`;

/**
 * Runs the `octopii` command. Rejects only if its own arguments have the wrong types. An expected
 * error is printed to stderr as one line, and any other error with its stack trace.
 * @returns The exit code: 0 for success, 1 for a failure, 2 for invalid input.
 */
export async function run(args: readonly string[], io: Io): Promise<number> {
  checkArgument("run()", "args", args, arrayOf(aString));
  for (const name of ["stdout", "stderr"] as const)
    checkArgument("run()", `io.${name}`, io?.[name], withMethods("a stream", "write", "on"));
  const getWriteError = watchOutput(io.stdout);
  watchOutput(io.stderr);
  // Piped data must stay exact. Logs are always escaped, because they reach a terminal later.
  const stdout = io.stdout.isTTY === true ? escapeOutput(io.stdout) : io.stdout;
  const stderr = escapeOutput(io.stderr);
  try {
    const code = await dispatch(args, { stdin: io.stdin, stdout, stderr, env: io.env });
    const writeError = getWriteError();
    if (writeError === null) return code;
    stderr.write(`octopii: Failed to write to stdout: ${oneLine(writeError.message)}.\n`);
    return Math.max(code, 1);
  } catch (error) {
    stderr.write(`octopii: ${describeError(error)}\n`);
    return getExitCode(error);
  }
}

async function dispatch(args: readonly string[], io: Io): Promise<number> {
  const context: CommandContext = { io, exitCode: 0 };
  try {
    await createProgram(context).parseAsync(args, { from: "user" });
    return context.exitCode;
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // Commander also throws after printing the version or the help. The help counts as an error
    // when it was printed because a command was missing.
    if (error.exitCode === 0) return 0;
    if (error.code === "commander.help") return 2;
    throw usageError(error.message.replace(/^error: /, ""));
  }
}

function createProgram(context: CommandContext): Command {
  const program = new Command("octopii")
    .description("Run, inspect and administer Octopii clusters")
    .version(readVersion(), "-v, --version", "print the version")
    .addHelpText("after", help)
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.io.stdout.write(text),
      writeErr: (text) => context.io.stderr.write(text),
      // `run` prints usage errors, in the same form as all other errors.
      outputError: () => undefined,
    })
    .configureHelp({
      helpWidth: 80,
      showGlobalOptions: true,
      // Subcommands accept the options of their group (such as `kv`), but not `--version`.
      visibleGlobalOptions: ({ parent }) => (parent?.parent ? [...parent.options] : []),
    })
    .hook("preAction", (_program, command) => {
      rejectOptionsAsValues(command);
      const { timeout } = command.optsWithGlobals<{ timeout?: number }>();
      if (timeout !== undefined) limitBlockedOutput(timeout * 1_000);
    });
  for (const addCommand of commands) addCommand(program, context);
  return program;
}

/**
 * Rejects option values that start with `--`, which usually mean that the value was forgotten.
 * Commander would parse `--directory --once` as a directory named "--once".
 */
function rejectOptionsAsValues(command: Command): void {
  const values = command.optsWithGlobals();
  for (const option of [...command.options, ...(command.parent?.options ?? [])]) {
    if (String(values[option.attributeName()]).startsWith("--"))
      throw usageError(`option '${option.flags}' argument missing`);
  }
}
