import type { MutantsByFile } from "../mutant.ts";

/** Mutants of membership probes, resumable snapshots and overload protection. */
export const raftExtensionsMutants: MutantsByFile = {
  "packages/raft/src/core/membership.ts": [
    {
      name: "count responses from before a membership change was requested",
      patches: [
        {
          find: "(probe?.round ?? Infinity)",
          replace: "0",
        },
      ],
      tests: ["node/change-probe"],
    },
  ],
  "packages/raft/src/node/snapshots/prefix.ts": [
    {
      name: "resume a snapshot transfer after a mismatched prefix",
      patches: [{ find: "&& other.crc32 === this.#crc32", replace: "" }],
      tests: ["node/resumed-snapshots"],
    },
  ],
  "packages/raft/src/core/early-election.ts": [
    {
      name: "depose the leader after one refused connection",
      patches: [
        { find: 'campaign(raft, "timeout", false)', replace: 'campaign(raft, "transfer", false)' },
      ],
      tests: ["core/early-election"],
    },
    {
      name: "support every candidate of an early election",
      patches: [
        {
          find: "election === null || message.term !== raft.currentTerm + 1",
          replace: "election === null || message.term > 0",
        },
      ],
      tests: ["core/early-election"],
    },
  ],
};
