import type { Mutant } from "../mutant.js";

/** Mutants of a follower's recovery from data loss. */
export const raftRecoveryMutants: readonly Mutant[] = [
  {
    name: "vote instead of recovering after losing entries",
    file: "packages/raft/src/core/recovery.ts",
    patches: [{ find: "raft.nonVotingUntilIndex = recoveringIndex;", replace: "" }],
    tests: ["core/recovery"],
  },
  {
    name: "count a recovering follower towards a quorum",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [
      { find: "progress?.isRecovering === true ? undefined : progress", replace: "progress" },
    ],
    tests: ["core/recovery"],
  },
  {
    name: "end recovering before the barrier is committed",
    file: "packages/raft/src/core/replication.ts",
    patches: [
      {
        find: "Math.min(raft.log.committedIndex, matchIndex) < recoveryIndex",
        replace: "matchIndex < recoveryIndex",
      },
    ],
    tests: ["core/recovery"],
  },
  {
    name: "acknowledge entries while recovering, before the leader's reset",
    file: "packages/raft/src/core/recovery.ts",
    patches: [
      {
        find: "raft.isRecovering && raft.recoveryTerm !== raft.currentTerm",
        replace: "raft.currentTerm < 0",
      },
    ],
    tests: ["core/recovery"],
  },
  {
    name: "report recovering before it is durable",
    file: "packages/raft/src/core/recovery.ts",
    patches: [
      { find: 'raft.sendAfterAppend({ type: "Recover",', replace: 'raft.send({ type: "Recover",' },
    ],
    tests: ["core/recovery"],
  },
];
