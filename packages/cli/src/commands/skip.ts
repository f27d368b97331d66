import { change } from "../ask.js";
import { clusterCommand } from "../cluster-command.js";
import { type Command, usageError } from "../command.js";
import { askLeader } from "../config/ask-leader.js";
import { clientConfigDefault } from "../config/client-config.js";

const command = "skip";

const help = `Has a cluster leave out an entry at which the state machines of all its nodes
have halted.

usage: octopii skip INDEX [OPTIONS]

  INDEX            the entry, as octopii status names it
  --config FILE    how to reach the cluster;
                   default ${clientConfigDefault}, which octopii dev writes
  --timeout S      how many seconds to wait for it; default 60
  --json           print the answer as JSON
  --help           print this

example:
  octopii skip 1729

The command in that entry has no effect then, on any node and for all time: also
on those that start again, or join later. Where a state machine can be mended so
that it takes the entry, do that instead, and nothing is lost. An entry that any
node in reach has applied is not skipped.

A state machine without a way back to its last snapshot goes on when its node
is started again; the answer says so.

Exit code: 0 it is skipped; 1 refused, no majority of the nodes, or nobody
knows; 2 bad input.
`;

/** The state is built anew from the last snapshot on. */
const patienceMs = 60_000;

export const skipCommand: Command = clusterCommand({
  name: command,
  summary: "leave out an entry at which all nodes have halted",
  help,
  parse: ({ positionals: [text = "", ...more] }) => {
    const index = /^\d{1,15}$/.test(text) ? Number(text) : 0;
    if (more.length === 0 && index > 0) return index;
    throw usageError("skip takes the INDEX of an entry, a whole number above 0", command);
  },
  async run(index, { client, config, timeoutMs = patienceMs, json, io }) {
    const terms = { what: `entry ${index} was skipped`, check: "octopii status", timeoutMs };
    await change((limit) => client.skipEntry(index, { timeoutMs: limit }), terms);
    const needsRestart = (await askLeader(client, config)).halted?.needsRestart === true;
    const remedy = needsRestart
      ? " Start all nodes again, one after the other: their state machine cannot go back by itself."
      : "";
    io.stdout.write(
      json
        ? `${JSON.stringify({ skipped: index, needsRestart })}\n`
        : `Entry ${index} is skipped.${remedy}\n`,
    );
    return 0;
  },
});
