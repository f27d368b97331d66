import type { MutantsByFile } from "../mutant.ts";

/** Mutants that let a wiped node create a second cluster. */
export const singleNodeRulesMutants: MutantsByFile = {
  "packages/raft-server/src/bootstrap/single-node-rules.ts": [
    {
      name: "accept a second member with a list of one",
      patches: [{ find: "if (!this.#isAlone) return null;", replace: "return null;" }],
      profile: "server-operator",
    },
    {
      name: "run in a larger cluster with a list of one",
      patches: [
        { find: "this.#isAlone && others.length > 0", replace: "false" },
        { find: "!this.#isAlone || leaderId === 0", replace: "true" },
      ],
      profile: "operator",
    },
    {
      name: "join with a list of one",
      patches: [
        { find: "join && members.length === 1 && discovery === undefined", replace: "false" },
      ],
      // A node of core also validates this option itself.
      profile: "server-operator",
    },
  ],
};
