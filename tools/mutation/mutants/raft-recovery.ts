import type { MutantsByFile } from "../mutant.ts";

/** Mutants of a follower's recovery from data loss. */
export const raftRecoveryMutants: MutantsByFile = {
  "packages/raft/src/core/recovery.ts": [
    {
      name: "vote instead of recovering after losing entries",
      patches: [{ find: "raft.nonVotingUntilIndex = recoveringIndex;", replace: "" }],
      tests: ["core/recovery"],
      profile: "data-loss",
    },
    {
      name: "acknowledge entries while recovering, before the leader's reset",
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
      patches: [
        {
          find: 'raft.sendAfterAppend({ type: "Recover",',
          replace: 'raft.send({ type: "Recover",',
        },
      ],
      tests: ["core/recovery"],
    },
    {
      name: "commit overwritten entries instead of recovering from a rollback",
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
      patches: [
        {
          find: "acknowledgedIndex) > log.lastIndex",
          replace: "acknowledgedIndex) !== log.lastIndex",
        },
      ],
      tests: ["core/recovery"],
      profile: "data-loss",
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "count a recovering follower towards a quorum",
      patches: [{ find: "progress?.isCounted === true", replace: "progress?.directory.hasVote" }],
      tests: ["core/recovery"],
      profile: "data-loss",
    },
  ],
  "packages/raft/src/core/replication.ts": [
    {
      name: "end recovering before the barrier is committed",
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
      name: "never finish recovering",
      patches: [{ find: "recovery.finish();", replace: "" }],
      tests: ["core/recovery"],
      profile: "data-loss",
    },
  ],
  "packages/raft/src/core/follower.ts": [
    {
      name: "miss a lost tail instead of recovering",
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
      name: "keep participating with a diverged log",
      patches: [{ find: "raft.nonVotingUntilIndex = divergedIndex;", replace: "" }],
      tests: ["core/divergence"],
    },
  ],
  "packages/raft/src/core/joining.ts": [
    {
      name: "grant votes while recovering",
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
  ],
};
