import type { Directive } from "../../data-driven.ts";
import { electionTicks } from "./add-nodes.ts";
import { Arguments } from "./arguments.ts";
import { type Command, etcdCommands } from "./commands.ts";
import { Environment } from "./environment.ts";

const setTimeoutCommand = "set-randomized-election-timeout";

/**
 * Creates the replay for a scenario, initially without nodes. @param directives - the whole
 * scenario, because the core draws election timeouts before the directives that set them.
 */
export function createScenarioReplay(
  directives: readonly Directive[],
  commands: Readonly<Record<string, Command>> = etcdCommands,
) {
  const environment = new Environment();
  const timeouts = findTimeouts(directives);
  const scriptedIds = new Set(timeouts.map(({ id }) => id));
  const planNextDraws = (): void => {
    for (const id of scriptedIds)
      environment.getRandom(id).extraTicks =
        (timeouts.find((one) => one.id === id)?.ticks ?? electionTicks) - electionTicks;
  };
  planNextDraws();
  return (directive: Directive): string => {
    const error = attempt(() => runDirective(environment, commands, directive));
    if (directive.command === setTimeoutCommand) {
      timeouts.shift();
      planNextDraws();
    }
    const text = `${environment.printer.take()}${error ?? ""}`;
    return text === "" ? "ok" : text.replace(/\n$/, "");
  };
}

function runDirective(
  environment: Environment,
  commands: Readonly<Record<string, Command>>,
  directive: Directive,
): void {
  const command = Object.hasOwn(commands, directive.command)
    ? commands[directive.command]
    : undefined;
  if (command === undefined) throw new Error("unknown command");
  command.run(environment, new Arguments(directive, command.options), directive);
}

/** @returns the message of the thrown error, or null. */
function attempt(run: () => void): string | null {
  try {
    run();
    return null;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return error.message;
  }
}

/**
 * Returns the timeouts that the scenario sets, in order. Each node draws the next one listed for
 * it.
 */
function findTimeouts(directives: readonly Directive[]): { id: number; ticks: number }[] {
  return directives
    .filter(({ command }) => command === setTimeoutCommand)
    .map((directive) => {
      const args = new Arguments(directive, ["timeout"]);
      return { id: args.id(0), ticks: args.required("timeout") };
    });
}
