import { type Client, type CoreError, isCoreError, type NodeStatus } from "@octopii/core";
import { type Command, type Io, parseCommandLine } from "../command.js";
import {
  type ClientConfig,
  clientConfigDefault,
  connect,
  readClientConfig,
} from "../config/client-config.js";
import { type NodeRow, renderTable } from "../dev/table.js";
import { colourful, plain, wantsColour } from "../dev/text.js";
import { statusJson } from "../status-json.js";

const help = `Asks each node of a running cluster how it is.

usage: octopii status [OPTIONS]

  --config FILE    how to reach the cluster;
                   default ${clientConfigDefault}, which octopii dev writes
  --json           print it as JSON
  --help           print this

example:
  octopii status --json --config client.json

The lag of a node is what its leader has committed and it has not applied. A
node whose state is "refused" runs, but does not accept the certificate of this
command, or has one that this command does not accept. One that is "no member"
runs, but was removed, or not added yet.

Exit code: 0 if a leader was found, 1 if not, 2 if every node that could be
reached refused; then stderr says why.
`;

const answerTimeoutMs = 2_000;

export const statusCommand: Command = {
  name: "status",
  summary: "ask the nodes of a cluster how they are",
  async run(args, io) {
    const { help: wantsHelp, values } = parseCommandLine("status", args, {
      config: { type: "string" },
      json: { type: "boolean" },
    });
    if (wantsHelp) {
      io.stdout.write(help);
      return 0;
    }
    const config = readClientConfig(
      typeof values.config === "string" ? values.config : clientConfigDefault,
    );
    const answers = await askAll(config);
    const rows = toRows(answers);
    print(config.cluster, rows, values.json === true, io);
    const refusal = answers.find((answer) => answer.refusal !== null)?.refusal ?? null;
    if (refusal !== null && answers.every(({ status }) => status === null)) throw refusal;
    return rows.some(({ status }) => status?.role === "leader") ? 0 : 1;
  },
};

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
      refusal: isCoreError(error, "OCTOPII_CORE_IDENTITY_REFUSED") ? error : null,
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
