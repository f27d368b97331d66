import { type Client, type CoreError, isCoreError, type NodeStatus } from "@octopii/core";
import type { Command } from "commander";
import type { CommandContext, Io } from "../command.js";
import {
  type ClientConfig,
  clientConfigDefault,
  connect,
  readClientConfig,
} from "../config/client-config.js";
import { type NodeRow, renderTable } from "../dev/table.js";
import { colourful, plain, wantsColour } from "../dev/text.js";
import { statusJson } from "../status-json.js";

const help = `
"lag" is the number of entries that the leader has committed and the node has
not applied. A "rejected" node is running, but it rejects this client's
certificate or this client rejects its certificate. A "non-member" node is
running, but was removed or has not been added yet.

Example:
  octopii status --json --config client.json

Exit codes: 0 a leader was found; 1 no leader was found; 2 authentication failed
with every reachable node, or invalid input.`;

const answerTimeoutMs = 2_000;

export function addStatusCommand(program: Command, context: CommandContext): void {
  program
    .command("status")
    .description("Show the status of each node in a cluster")
    .option("--config <file>", "client configuration", clientConfigDefault)
    .option("--json", "print the status as JSON")
    .addHelpText("after", help)
    .action(async ({ config, json }: { config: string; json?: true }) => {
      context.exitCode = await showStatus(readClientConfig(config), json === true, context.io);
    });
}

/** @returns The exit code. */
async function showStatus(config: ClientConfig, json: boolean, io: Io): Promise<number> {
  const answers = await askAll(config);
  const rows = toRows(answers);
  print(config.cluster, rows, json, io);
  const refusal = answers.find((answer) => answer.refusal !== null)?.refusal ?? null;
  if (refusal !== null && answers.every(({ status }) => status === null)) throw refusal;
  return rows.some(({ status }) => status?.role === "leader") ? 0 : 1;
}

/** What a member says of itself. One that does not answer has no status. */
interface Answer {
  readonly address: string;
  readonly status: NodeStatus | null;
  /** Why one side did not accept the other; null where that was not the matter. */
  readonly refusal: CoreError | null;
}

async function askAll(config: ClientConfig): Promise<Answer[]> {
  const client = connect(config);
  try {
    const answers = await Promise.all(config.addresses.map((address) => ask(client, address)));
    return [
      ...answers,
      ...(await Promise.all(notAsked(answers).map((address) => ask(client, address)))),
    ];
  } finally {
    await client.close();
  }
}

/** Where members are of whom the configuration does not know: who came later, or has moved. */
function notAsked(answers: readonly Answer[]): string[] {
  return membersOf(answers)
    .filter(
      ({ id, address }) =>
        !answers.some((answer) => answer.status?.id === id || answer.address === address),
    )
    .flatMap(({ address }) => address ?? []);
}

/** The members, as whoever has applied most knows them. */
function membersOf(answers: readonly Answer[]): NodeStatus["members"] {
  const all = answers.flatMap(({ status }) => status ?? []);
  return all.sort((a, b) => b.appliedIndex - a.appliedIndex)[0]?.members ?? [];
}

async function ask(client: Client, address: string): Promise<Answer> {
  try {
    return {
      address,
      status: await client.status(address, { timeoutMs: answerTimeoutMs }),
      refusal: null,
    };
  } catch (error) {
    return {
      address,
      status: null,
      refusal: isCoreError(error, "OCTOPII_CORE_IDENTITY_REJECTED") ? error : null,
    };
  }
}

function toRows(answers: readonly Answer[]): NodeRow[] {
  const members = membersOf(answers);
  return answers.map(({ address, status, refusal }) => {
    const id = status?.id ?? members.find((member) => member.address === address)?.id ?? null;
    return { id, address, pid: null, status, state: stateOf(status, refusal, members) };
  });
}

function stateOf(
  status: NodeStatus | null,
  refusal: CoreError | null,
  members: NodeStatus["members"],
): NodeRow["state"] {
  if (status === null) return refusal === null ? "down" : "refused";
  return members.some(({ id }) => id === status.id) ? "up" : "no member";
}

function print(
  cluster: string,
  rows: readonly NodeRow[],
  json: boolean,
  { stdout, env }: Io,
): void {
  if (json) {
    stdout.write(`${JSON.stringify(statusJson(cluster, rows))}\n`);
    return;
  }
  const paint = wantsColour(stdout, env) ? colourful : plain;
  for (const line of renderTable(rows, (stdout.columns || 81) - 1, paint))
    stdout.write(`${line}\n`);
}
