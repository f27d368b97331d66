import type { Mutation } from "./workbench.js";

/** Mistakes in what goes beyond the paper: witnesses, zones, quiescence, and the like. */
export const optionMutations: readonly Mutation[] = [
  {
    name: "send a witness what no other follower holds",
    file: "core/witness.ts",
    find: "if (progress?.keepsUp === true)",
    replace: "if (progress?.id === raft.id)",
    tests: ["node/witnesses"],
  },
  {
    name: "let a witness campaign",
    file: "core/election.ts",
    find: "!isWitness && fullVoters.includes(id)",
    replace: "true",
    tests: ["property/options"],
  },
  {
    name: "take a witness's entries for whole ones",
    file: "core/following.ts",
    find: 'if ((message.forWitness === true) !== raft.isWitness) return raft.drop(message, "witnessMismatch");',
    replace: "",
    tests: ["node/witnesses"],
  },
  {
    name: "commit in one zone",
    file: "core/replication.ts",
    find: "raft.committableIndex()",
    replace: "raft.quorumMatchIndex()",
    tests: ["node/zones"],
  },
  {
    name: "be quiescent while a member is behind",
    file: "core/quiescence.ts",
    find: "return progress.every(",
    replace: "return progress.some(",
    tests: ["node/quiescence"],
  },
  {
    name: "count on members that were there before the quiescence",
    file: "core/quiescence.ts",
    find: "progress.isPresumed = progress.id !== raft.id",
    replace: "progress.isPresumed = false",
    tests: ["node/quiescence"],
  },
  {
    name: "compact behind a snapshot that is ahead of the log",
    file: "node/snapshots/snapshots.ts",
    find: "if (stored !== undefined) await orAborted(stored, signal);",
    replace: "",
    tests: ["node/applying-ahead"],
  },
  {
    name: "resume a snapshot behind other bytes",
    file: "node/snapshots/prefix.ts",
    find: " && this.#hash.copy().digest().equals(sha256)",
    replace: "",
    tests: ["node/resumed-snapshots"],
  },
  {
    name: "leave all room to the leader's own callers",
    file: "node/calls/fair-shares.ts",
    find: "room / parts",
    replace: "this.#maxBytes",
    tests: ["node/overload"],
  },
];
