import type { Mutant } from "../mutant.js";

/** Mutants of the rules that tie a vote to one data directory. */
export const storageIdMutants: readonly Mutant[] = [
  {
    name: "keep the storage ID after a quarantine",
    file: "packages/raft-server/src/directory/data-directory.ts",
    patches: [
      {
        find: "const { clusterId, peers, backup } = this.state;",
        replace: "const { clusterId, peers, backup, storageId } = this.state;",
      },
      {
        find: "{ clusterId, peers, hasHistory }",
        replace: "{ clusterId, peers, hasHistory, storageId }",
      },
    ],
    profile: "directories",
  },
  {
    name: "count the vote of any storage ID",
    file: "packages/raft/src/core/election.ts",
    patches: [
      { find: "!countsFor(raft.configuration, message.from, storageId)", replace: "false" },
    ],
    profile: "server-directories",
  },
  {
    name: "commit with any storage ID",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [
      {
        find: "this.getQuorumProgress(id)?.matchIndex ?? 0",
        replace:
          "this.getProgress(id)?.recovery.isActive ? 0 : (this.getProgress(id)?.matchIndex ?? 0)",
      },
    ],
    profile: "directories",
  },
  {
    name: "confirm reads with any storage ID",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [
      {
        find: "this.getQuorumProgress(id)?.activity.confirmedReadRound ?? 0",
        replace:
          "this.getProgress(id)?.recovery.isActive ? 0 : (this.getProgress(id)?.activity.confirmedReadRound ?? 0)",
      },
    ],
    profile: "directories",
  },
  {
    name: "renew a lease with any storage ID",
    file: "packages/raft/src/core/read-index.ts",
    patches: [
      {
        find: "const round = raft.quorumReadRound();",
        replace: `const round = raft.quorumReadRound();
          const confirms = (id: number) =>
            !raft.getProgress(id)?.recovery.isActive &&
            raft.getProgress(id)?.activity.confirmedReadRound === raft.reads.round;
          if (raft.quorumVote(confirms) === "won") raft.reads.lease.confirmed(raft.reads.round);`,
      },
    ],
    profile: "directories",
  },
  {
    name: "pass check-quorum with any storage ID",
    file: "packages/raft/src/core/tick.ts",
    patches: [
      {
        find: "raft.getQuorumProgress(id)?.activity.recentlyActive ?? false",
        replace:
          "!raft.getProgress(id)?.recovery.isActive && raft.getProgress(id)?.activity.recentlyActive",
      },
    ],
    profile: "directories",
  },
  {
    name: "keep the progress of another storage ID",
    file: "packages/raft/src/core/storage-ids.ts",
    patches: [{ find: "current.isUnclaimed ?", replace: "true ?" }],
    profile: "server-directories",
  },
  {
    name: "trust a heartbeat for another storage ID",
    file: "packages/raft/src/core/follower.ts",
    patches: [{ find: "received.storageId === raft.storageId", replace: "true" }],
    profile: "directories",
  },
  {
    name: "count a vote for another candidate's storage ID",
    file: "packages/raft/src/core/election.ts",
    patches: [{ find: "message.candidateStorageId !== raft.storageId", replace: "false" }],
    profile: "server-directories",
  },
  {
    name: "vote for two storage IDs of one candidate",
    file: "packages/raft/src/core/election.ts",
    patches: [{ find: "raft.votedForStorageId === message.candidateStorageId", replace: "true" }],
    tests: ["core/storage-ids"],
  },
  {
    name: "record a storage ID that is not at the member's address",
    file: "packages/raft/src/core/storage-ids.ts",
    patches: [{ find: "raft.mayReplace(id, storageId) !== true", replace: "false" }],
    profile: "directories",
  },
  {
    name: "replace a storage ID in one change",
    file: "packages/raft/src/core/storage-ids.ts",
    patches: [
      {
        find: "appendChange(raft, progress.id, 0)",
        replace: "appendChange(raft, progress.id, storageId)",
      },
    ],
    profile: "directories",
  },
  {
    name: "count a voter whose storage ID is cleared",
    file: "packages/raft/src/core/directory-vote.ts",
    patches: [
      {
        find: "return this.recordedStorageId === this.storageId;",
        replace:
          "return this.recordedStorageId === 0 || this.recordedStorageId === this.storageId;",
      },
    ],
    profile: "directories",
  },
  {
    name: "store a storage ID without the commit of the previous change",
    file: "packages/raft/src/core/output.ts",
    patches: [
      {
        find: "mustSync || raft.log.committedIndex !== last.commitIndex ?",
        replace: "mustSync || snapshot !== null ?",
      },
    ],
    profile: "directories",
  },
  {
    name: "campaign with a replaced storage ID",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [{ find: "&& this.hasOwnVote", replace: "" }],
    profile: "directories",
  },
  {
    name: "report readiness with a replaced storage ID",
    file: "packages/raft/src/core/raft-core.ts",
    patches: [{ find: "|| !this.#raft.hasOwnVote", replace: "" }],
    profile: "server-directories",
  },
  {
    name: "transfer leadership to an unrecorded storage ID",
    file: "packages/raft/src/core/transfer.ts",
    patches: [
      { find: "progress.isAwaitingVote ||", replace: "" },
      { find: "&& !progress.isAwaitingVote", replace: "" },
    ],
    profile: "server-directories",
  },
  {
    name: "rely on storage IDs instead of recovering an empty directory",
    file: "packages/raft/src/core/election.ts",
    patches: [
      {
        find: "!mustAbstain(raft, commitIndex)",
        replace: "(raft.storageId !== undefined || !mustAbstain(raft, commitIndex))",
      },
    ],
    profile: "directories",
  },
  {
    name: "win the first election without every storage ID",
    file: "packages/raft/src/core/election.ts",
    patches: [{ find: "|| lacksInitialVoter(raft)", replace: "" }],
    profile: "directories",
  },
  {
    name: "bootstrap new storage IDs despite bootstrap: false",
    file: "packages/raft-server/src/bootstrap/bootstrap-protocol.ts",
    patches: [{ find: "!this.#member.config.bootstrap", replace: "false" }],
    profile: "directories",
  },
];
