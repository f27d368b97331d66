import type { Mutant } from "../mutant.js";

/** Mutants of a follower's recovery from data loss. */
export const raftRecoveryMutants: readonly Mutant[] = [
  {
    name: "vote instead of recovering after losing entries",
    file: "packages/raft/src/core/recovery.ts",
    patches: [{ find: "raft.nonVotingUntilIndex = recoveringIndex;", replace: "" }],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "count a recovering follower towards a quorum",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [{ find: "progress?.isCounted === true", replace: "progress?.directory.hasVote" }],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "end recovering before the barrier is committed",
    file: "packages/raft/src/core/replication.ts",
    patches: [
      {
        find: "Math.min(raft.log.committedIndex, matchIndex) < recovery.barrierIndex",
        replace: "matchIndex < recovery.barrierIndex",
      },
    ],
    tests: ["core/recovery"],
    profile: "data-loss",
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
  {
    name: "miss a lost tail instead of recovering",
    file: "packages/raft/src/core/follower.ts",
    patches: [
      {
        find: "if (!raft.isRecovering && hasLostEntries(raft, message)) beginRecovery(raft, message);",
        replace:
          "if (!raft.isRecovering && hasLostEntries(raft, message)) Object.assign(message, { commitIndex: 0 });",
      },
    ],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "commit overwritten entries instead of recovering from a rollback",
    file: "packages/raft/src/core/recovery.ts",
    patches: [
      {
        find: "return !log.matches(acknowledgedIndex, acknowledgedTerm);",
        replace: "return false;",
      },
    ],
    tests: ["core/recovery"],
  },
  {
    name: "start recovering after a delayed heartbeat",
    file: "packages/raft/src/core/recovery.ts",
    patches: [
      {
        find: "acknowledgedIndex) > log.lastIndex",
        replace: "acknowledgedIndex) !== log.lastIndex",
      },
    ],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "grant votes while recovering",
    file: "packages/raft/src/core/joining.ts",
    patches: [
      {
        find: "candidateCommit) < nonVotingUntilIndex;",
        replace:
          "candidateCommit) < nonVotingUntilIndex && nonVotingUntilIndex !== unknownIndex - 1;",
      },
    ],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "never finish recovering",
    file: "packages/raft/src/core/replication.ts",
    patches: [{ find: "recovery.finish();", replace: "" }],
    tests: ["core/recovery"],
    profile: "data-loss",
  },
  {
    name: "keep participating with a diverged log",
    file: "packages/raft/src/core/follower.ts",
    patches: [{ find: "raft.nonVotingUntilIndex = divergedIndex;", replace: "" }],
    tests: ["core/divergence"],
  },
];
