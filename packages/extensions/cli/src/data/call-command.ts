import { isStoreRejection } from "@octopii/store";
import type { StoreDescription } from "@octopii/store/admin";
import { type Command, Option } from "commander";
import { addClusterOptions, withAdmin } from "../client/cluster-command.js";
import { defaultTimeoutMs, runChange, runQuery } from "../client/requests.js";
import { parsePath } from "../command/argument-parsers.js";
import type { CommandContext } from "../command/command.js";
import { suggest } from "../command/suggest.js";
import { type AdminCall, describeStore } from "../data/calls.js";
import { showValue } from "../data/json.js";
import { readValue } from "../data/read-value.js";
import { CliError, inputError } from "../errors.js";
import { escapeText } from "../terminal/text.js";

const help = `
Examples:
  octopii call                        list the commands and queries
  octopii call take '{"sku":"tea","quantity":2}'
  octopii call getUser '"ada"'

The input and the result are JSON, with the tags of "octopii data --help". With
--json, stdout has {"result":…}, or {"rejection":CODE,"data":…}. A command is
applied at most once. To repeat one whose outcome is unknown, give every attempt
the same --idempotency-key.

Exit codes: 0 success; 1 rejected, the handler failed, no quorum, or unknown
outcome; 2 invalid input.`;

interface CallOptions {
  readonly file?: string;
  readonly kind?: "command" | "query";
  readonly idempotencyKey?: string;
}

export function addCallCommand(program: Command, { io }: CommandContext): void {
  const kind = new Option("--kind <kind>", "fail unless the name is of this kind");
  const command = addClusterOptions(program.command("call [name] [input]"), defaultTimeoutMs)
    .description("Run a command or a query of any store")
    .option("--file <file>", 'read the input from a file ("-" for stdin)', parsePath)
    .addOption(kind.choices(["command", "query"]))
    .option("--idempotency-key <key>", "return the first result of this key for 24 hours")
    .addHelpText("after", help);
  command.action(
    async (name: string | undefined, text: string | undefined, options: CallOptions) => {
      const input = await readValue(text, options.file, io, "input");
      await withAdmin(command, io, (call) =>
        name === undefined ? listHandlers(call) : callHandler(name, input, options, call),
      );
    },
  );
}

async function listHandlers(call: AdminCall): Promise<void> {
  const { commands, queries } = await describeStore(call);
  const lines = call.json
    ? [showValue({ commands, queries })]
    : [...commands.map((name) => `command  ${name}`), ...queries.map((name) => `query    ${name}`)];
  call.io.stdout.write(lines.map((line) => `${escapeText(line)}\n`).join(""));
}

async function callHandler(
  name: string,
  input: unknown,
  { kind, idempotencyKey }: CallOptions,
  call: AdminCall,
): Promise<void> {
  const { client, timeoutMs, json, io } = call;
  const isQuery = selectKind(name, kind, await describeStore(call)) === "query";
  try {
    const result = await (isQuery
      ? runQuery((limits) => client.query(name, input, limits), call)
      : runChange((limits) => client.command(name, input, { ...limits, idempotencyKey }), {
          what: `${name} has run`,
          check: "octopii data",
          timeoutMs,
        }));
    if (json) io.stdout.write(`${showValue(result === undefined ? {} : { result })}\n`);
    else if (result === undefined) io.stderr.write(`${name} returned nothing.\n`);
    else io.stdout.write(`${showValue(result, 2)}\n`);
  } catch (error) {
    if (!isStoreRejection(error)) throw error;
    const { code, data } = error as { code: string; data: unknown };
    if (json)
      io.stdout.write(`${showValue({ rejection: code, ...(data !== undefined && { data }) })}\n`);
    const details = data === undefined ? "" : ` ${showValue(data)}`;
    const message = `${name} rejected the call with ${code}${details}. Nothing was changed.`;
    throw new CliError("OCTOPII_CLI_FAILED", message);
  }
}

function selectKind(name: string, kind: CallOptions["kind"], store: StoreDescription): string {
  const commands = kind === "query" ? [] : store.commands;
  const queries = kind === "command" ? [] : store.queries;
  const isCommand = commands.includes(name);
  if (isCommand !== queries.includes(name)) return isCommand ? "command" : "query";
  const message = isCommand
    ? `${name} is both a command and a query. Select one with --kind.`
    : `The store ${store.name} has no ${kind ?? "command or query"} ${name}${suggest(name, [...commands, ...queries])}. Run "octopii call" to list them.`;
  throw inputError(message);
}
