import type { Mutant } from "../mutant.js";

/** Mutants of membership probes, resumable snapshots and overload protection. */
export const raftExtensionsMutants: readonly Mutant[] = [
  {
    name: "count responses from before a membership change was requested",
    file: "packages/raft/src/core/membership.ts",
    patches: [
      {
        find: "(probe?.round ?? Infinity)",
        replace: "0",
      },
    ],
    tests: ["node/change-probe"],
  },
  {
    name: "resume a snapshot transfer after a mismatched prefix",
    file: "packages/raft/src/node/snapshots/prefix.ts",
    patches: [{ find: "&& other.crc32 === this.#crc32", replace: "" }],
    tests: ["node/resumed-snapshots"],
  },
  {
    name: "depose the leader after one refused connection",
    file: "packages/raft/src/core/early-election.ts",
    patches: [
      { find: 'campaign(raft, "timeout", false)', replace: 'campaign(raft, "transfer", false)' },
    ],
    tests: ["core/early-election"],
  },
  {
    name: "support every candidate of an early election",
    file: "packages/raft/src/core/early-election.ts",
    patches: [
      {
        find: "election === null || message.term !== raft.currentTerm + 1",
        replace: "election === null || message.term > 0",
      },
    ],
    tests: ["core/early-election"],
  },
];
