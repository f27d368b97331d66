import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import { change } from "../ask.js";
import { type ClusterCall, clusterCommand } from "../cluster-command.js";
import { type Command, usageError } from "../command.js";
import { askLeader } from "../config/ask-leader.js";
import { clientConfigDefault } from "../config/client-config.js";
import { nodeAddress, nodeId } from "../operator-arguments.js";
import { suggestion } from "../suggest.js";

const help = `Shows and changes who belongs to a running cluster.

usage: octopii members                      list them, as the leader sees them
       octopii members add ID ADDRESS       add a node without a vote: it
                                            receives the log
       octopii members promote ID           give it a vote once it has caught up
       octopii members demote ID            take its vote; it still receives the
                                            log
       octopii members replace OLD ID ADDRESS
                                            put a new node in the place of one
       octopii members remove ID            take a node out
       octopii members move ID ADDRESS      reach a node at another address

  --config FILE    how to reach the cluster;
                   default ${clientConfigDefault}, which octopii dev writes
  --timeout S      how many seconds to wait for it; default 10
  --json           print the answer as JSON
  --help           print this

examples:
  octopii members add 4 10.0.0.4:7000      then start it, with "join": true
  octopii members promote 4
  octopii members remove 2

One change is made at a time, and one that would leave no quorum is refused.
A node that was removed should be stopped then. Its id may join again only
after that, with an empty directory.

Exit code: 0 done; 1 refused, no majority of the nodes, or the outcome is
unknown; 2 bad input.
`;

/** A change: what it takes, how it is made, and what to say of it. */
interface Change {
  readonly usage: string;
  readonly words: number;
  readonly make: (client: Client, words: readonly string[], timeoutMs: number) => Promise<void>;
  /** Why the cluster as it is leaves nothing to do, or nothing that was meant; null where nothing speaks against it. */
  readonly obstacle: (status: NodeStatus, words: readonly string[]) => string | null;
  readonly waitsForNewcomer?: true;
  /** To follow "It is unknown whether". */
  readonly done: (words: readonly string[]) => string;
}

const command = "members";
const id = (text: string | undefined): number => nodeId(command, text);
const memberOf = ({ members }: NodeStatus, text: string | undefined) =>
  members.find((member) => member.id === id(text));
const noMember = (status: NodeStatus, [node]: readonly string[]): string | null =>
  memberOf(status, node) === undefined
    ? `Node ${node} is no member; "octopii members" lists them.`
    : null;

const changes: Readonly<Record<string, Change>> = {
  add: {
    usage: "ID ADDRESS",
    words: 2,
    make: (client, [node, address = ""], timeoutMs) =>
      client.addLearner(id(node), address, { timeoutMs }),
    // It would keep its vote, but be moved to the address: more likely the id is a slip.
    obstacle: (status, [node]) =>
      memberOf(status, node)?.membership === "voter"
        ? `Node ${node} is a member already, with a vote; "move" changes its address, and "demote" takes its vote.`
        : null,
    done: ([node, address]) => `node ${node} was added at ${address}`,
  },
  promote: {
    usage: "ID",
    words: 1,
    make: (client, [node], timeoutMs) => client.promote(id(node), { timeoutMs }),
    obstacle: noMember,
    waitsForNewcomer: true,
    done: ([node]) => `node ${node} was given a vote`,
  },
  demote: {
    usage: "ID",
    words: 1,
    make: (client, [node], timeoutMs) => client.demote(id(node), { timeoutMs }),
    obstacle: noMember,
    done: ([node]) => `node ${node} has no vote any more`,
  },
  replace: {
    usage: "OLD ID ADDRESS",
    words: 3,
    make: (client, [old, node, address = ""], timeoutMs) =>
      client.replaceMember(id(old), id(node), address, { timeoutMs }),
    obstacle: noMember,
    waitsForNewcomer: true,
    done: ([old, node]) => `node ${node} took the place of node ${old}`,
  },
  remove: {
    usage: "ID",
    words: 1,
    make: (client, [node], timeoutMs) => client.remove(id(node), { timeoutMs }),
    obstacle: noMember,
    done: ([node]) => `node ${node} was removed`,
  },
  move: {
    usage: "ID ADDRESS",
    words: 2,
    make: (client, [node, address = ""], timeoutMs) =>
      client.updateAddress(id(node), address, { timeoutMs }),
    obstacle: noMember,
    done: ([node, address]) => `node ${node} is reached at ${address}`,
  },
};

export const membersCommand: Command = clusterCommand({
  name: command,
  summary: "show and change who belongs to a cluster",
  help,
  parse: ({ positionals: [name = "list", ...words] }) => ({ chosen: choose(name, words), words }),
  async run({ chosen, words }, call) {
    await (chosen === null ? list(call) : make(chosen, words, call));
    return 0;
  },
});

/** @returns null for the list. */
function choose(name: string, words: readonly string[]): Change | null {
  const known = ["list", ...Object.keys(changes)];
  if (!known.includes(name))
    throw usageError(`members cannot "${name}"${suggestion(name, known)}`, command);
  const chosen = changes[name] ?? null;
  if (words.length !== (chosen?.words ?? 0))
    throw usageError(`members ${name} takes ${chosen?.usage ?? "nothing more"}`, command);
  // What is no id, or no address, is told before anything is asked of the cluster.
  chosen?.usage
    .split(" ")
    .forEach((what, i) => void (what === "ADDRESS" ? nodeAddress : nodeId)(command, words[i]));
  return chosen;
}

async function make(
  { make: carryOut, obstacle, waitsForNewcomer, done }: Change,
  words: readonly string[],
  call: ClusterCall,
): Promise<void> {
  const { client, config, timeoutMs, json, io } = call;
  const what = done(words);
  const status = await askLeader(client, config, timeoutMs);
  const problem = obstacle(status, words);
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REFUSED", problem);
  await change((limit) => carryOut(client, words, limit), {
    what,
    check: "octopii members",
    waitsForNewcomer,
    timeoutMs,
  });
  io.stdout.write(
    json ? `${JSON.stringify({ done: what })}\n` : `${what[0]?.toUpperCase()}${what.slice(1)}.\n`,
  );
}

async function list({ client, config, timeoutMs, json, io }: ClusterCall): Promise<void> {
  const status = await askLeader(client, config, timeoutMs);
  io.stdout.write(json ? `${JSON.stringify(asJson(status))}\n` : asTable(status));
}

function asJson({ cluster, leaderId, lastIndex, members }: NodeStatus) {
  const withLag = members.map((member) => ({
    ...member,
    lag: lagOf(member.matchIndex, lastIndex),
  }));
  return { cluster, leader: leaderId === 0 ? null : leaderId, members: withLag };
}

function asTable({ leaderId, lastIndex, members }: NodeStatus): string {
  const rows = members.map(({ id: node, membership, address, matchIndex }) => [
    String(node),
    node === leaderId ? "leader" : membership,
    String(lagOf(matchIndex, lastIndex) ?? "-"),
    address ?? "-",
  ]);
  const all = [["node", "part", "lag", "address"], ...rows];
  const widths = [0, 1, 2].map((column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  return all
    .map(([node = "", part = "", lag = "", address = ""]) =>
      [
        node.padStart(widths[0] ?? 0),
        part.padEnd(widths[1] ?? 0),
        lag.padStart(widths[2] ?? 0),
        address,
      ].join("  "),
    )
    .map((row) => `${row}\n`)
    .join("");
}

/** How many entries a member does not hold yet; null where nobody told. */
const lagOf = (matchIndex: number | null, lastIndex: number): number | null =>
  matchIndex === null ? null : lastIndex - matchIndex;
