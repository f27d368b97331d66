import { Command } from "commander";
import { usageError } from "../errors.ts";
import type { Io, Output } from "../terminal/output.ts";
import { suggest } from "./suggest.ts";

/** The root of all commands, which holds the state of one run. */
export class Program extends Command {
  readonly io: Io;
  exitCode = 0;

  constructor(io: Io) {
    super("octopii");
    this.io = io;
  }
}

/** The command that runs, and where it prints. */
export interface Invocation extends Output {
  readonly command: Command;
  readonly json: boolean;
}

/** Receives the arguments of a command, its own options, and the command. */
type Action = (...args: unknown[]) => Promise<void>;

/**
 * Creates an action that passes the invocation, the arguments and the command's own options to
 * `run`. If `run` returns a number, that is the exit code.
 */
export function toAction<Args extends unknown[]>(
  run: (invocation: Invocation, ...args: Args) => unknown,
): Action {
  return async (...args) => {
    const command = args.pop() as Command;
    const program = findProgram(command);
    const { json = false } = command.optsWithGlobals();
    const code = await run({ command, io: program.io, json }, ...(args as Args));
    if (typeof code === "number") program.exitCode = code;
  };
}

/** Like {@link toAction}, but `run` receives what `open` provides, such as a client. */
export function toActionWith<Call, Args extends unknown[]>(
  open: (invocation: Invocation, run: (call: Call) => Promise<unknown>) => unknown,
  run: (call: Call, ...args: Args) => Promise<unknown>,
): Action {
  return toAction((invocation, ...args: Args) => open(invocation, (call) => run(call, ...args)));
}

const findProgram = (command: Command): Program =>
  command.parent === null ? (command as Program) : findProgram(command.parent);

/**
 * Runs `action` if no subcommand is given, and suggests a name for a mistyped one. Commander's own
 * `isDefault` would report the typo as an excess argument of the default subcommand.
 *
 * Call this after adding the subcommands, or they inherit `allowExcessArguments`.
 */
export function setDefaultAction(group: Command, action: Action): void {
  group.allowExcessArguments().action((...args) => {
    const [unknown] = group.args;
    if (unknown === undefined) return action(...args);
    const names = group.commands.map((command) => command.name());
    throw usageError(`unknown command '${unknown}'${suggest(unknown, names)}`);
  });
}
