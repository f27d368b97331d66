import { addNodes, ownAddNodesOptions } from "../add-nodes.ts";
import { type Command, etcdCommands } from "../commands.ts";
import { assertCommand } from "./assertions.ts";
import { faultCommands } from "./faults.ts";

/**
 * Creates the commands of our own scenarios: etcd's commands plus faults, assertions, reads and
 * ticks.
 */
export function createOwnCommands(): Readonly<Record<string, Command>> {
  let reads = 0;
  return {
    ...etcdCommands,
    ...faultCommands,
    "add-nodes": {
      options: ownAddNodesOptions,
      run: (environment, args) => addNodes(environment, args, false),
    },
    assert: assertCommand,
    /**
     * `read-index ID [lease=true]`: requests a read index. Reads are numbered from 1 within a
     * scenario.
     */
    "read-index": {
      options: ["lease"],
      run: (environment, args) => {
        environment.node(args.id(0)).step({ reads: [{ id: ++reads, lease: args.flag("lease") }] });
      },
    },
    /** `tick ID… [ticks=1]`: ticks the given nodes, one node after the other. */
    tick: {
      options: ["ticks"],
      run: (environment, args) => {
        for (const id of args.ids)
          for (let left = args.number("ticks", 1); left > 0; left--) environment.node(id).tick();
      },
    },
  };
}
