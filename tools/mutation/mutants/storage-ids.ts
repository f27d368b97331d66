import type { MutantsByFile } from "../mutant.ts";

/** Mutants of the rules that tie a vote to one data directory. */
export const storageIdMutants: MutantsByFile = {
  "packages/raft-server/src/directory/data-directory.ts": [
    {
      name: "keep the storage ID after a quarantine",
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
  ],
  "packages/raft/src/core/election.ts": [
    {
      name: "count the vote of any storage ID",
      patches: [
        { find: "!countsFor(raft.configuration, message.from, storageId)", replace: "false" },
      ],
      profile: "server-directories",
    },
    {
      name: "count a vote for another candidate's storage ID",
      patches: [{ find: "message.candidateStorageId !== raft.storageId", replace: "false" }],
      profile: "server-directories",
    },
    {
      name: "vote for two storage IDs of one candidate",
      patches: [{ find: "raft.votedForStorageId === message.candidateStorageId", replace: "true" }],
      tests: ["core/storage-ids"],
    },
    {
      name: "rely on storage IDs instead of recovering an empty directory",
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
      patches: [{ find: "|| lacksInitialVoter(raft)", replace: "" }],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "commit with any storage ID",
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
      name: "campaign with a replaced storage ID",
      patches: [{ find: "&& this.hasOwnVote", replace: "" }],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/read-index.ts": [
    {
      name: "renew a lease with any storage ID",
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
  ],
  "packages/raft/src/core/tick.ts": [
    {
      name: "pass check-quorum with any storage ID",
      patches: [
        {
          find: "raft.getQuorumProgress(id)?.activity.recentlyActive ?? false",
          replace:
            "!raft.getProgress(id)?.recovery.isActive && raft.getProgress(id)?.activity.recentlyActive",
        },
      ],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/storage-ids.ts": [
    {
      name: "keep the progress of another storage ID",
      patches: [{ find: "current.isUnclaimed ?", replace: "true ?" }],
      profile: "server-directories",
    },
    {
      name: "record a storage ID that is not at the member's address",
      patches: [{ find: "raft.mayReplace(id, storageId) !== true", replace: "false" }],
      profile: "directories",
    },
    {
      name: "replace a storage ID in one change",
      patches: [
        {
          find: "appendChange(raft, progress.id, 0)",
          replace: "appendChange(raft, progress.id, storageId)",
        },
      ],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/follower.ts": [
    {
      name: "trust a heartbeat for another storage ID",
      patches: [{ find: "received.storageId === raft.storageId", replace: "true" }],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/directory-vote.ts": [
    {
      name: "count a voter whose storage ID is cleared",
      patches: [
        {
          find: "return this.recordedStorageId === this.storageId;",
          replace:
            "return this.recordedStorageId === 0 || this.recordedStorageId === this.storageId;",
        },
      ],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/output.ts": [
    {
      name: "store a storage ID without the commit of the previous change",
      patches: [
        {
          find: "mustSync || raft.log.committedIndex !== last.commitIndex ?",
          replace: "mustSync || snapshot !== null ?",
        },
      ],
      profile: "directories",
    },
  ],
  "packages/raft/src/core/raft-core.ts": [
    {
      name: "report readiness with a replaced storage ID",
      patches: [{ find: "|| !this.#raft.hasOwnVote", replace: "" }],
      profile: "server-directories",
    },
  ],
  "packages/raft/src/core/transfer.ts": [
    {
      name: "transfer leadership to an unrecorded storage ID",
      patches: [
        { find: "progress.isAwaitingVote ||", replace: "" },
        { find: "&& !progress.isAwaitingVote", replace: "" },
      ],
      profile: "server-directories",
    },
  ],
  "packages/raft-server/src/bootstrap/bootstrap-protocol.ts": [
    {
      name: "bootstrap new storage IDs despite bootstrap: false",
      patches: [{ find: "!this.#member.config.bootstrap", replace: "false" }],
      profile: "directories",
    },
  ],
};
