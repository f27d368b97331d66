import type { MutantsByFile } from "../mutant.ts";

/** Mutants of linearizable reads and leases. */
export const raftReadsMutants: MutantsByFile = {
  "packages/raft/src/core/read-index.ts": [
    {
      name: "serve a read before committing an entry in the current term",
      patches: [
        {
          find: "if (log.termAt(log.committedIndex) !== raft.currentTerm) raft.reads.addEarly(from, id); else if",
          replace: "if",
        },
      ],
      tests: ["property/reads", "core"],
      profile: "swarm",
    },
    {
      name: "read without a round trip on the leader of several voters",
      patches: [{ find: "raft.isOnlyVoter && log.restoringIndex", replace: "log.restoringIndex" }],
      tests: ["node/is-current"],
    },
    {
      name: "confirm a read without a quorum",
      patches: [
        { find: "if (raft.isOnlyVoter || (lease", replace: 'if (raft.role === "leader" || (lease' },
      ],
      tests: ["property/reads", "core"],
      profile: "leaders",
    },
    {
      name: "trust the lease after sending TimeoutNow",
      patches: [{ find: "&& !raft.leaseRevoked ", replace: "" }],
      tests: ["property/reads", "core"],
      profile: "leader-transfer",
    },
    {
      name: "report an overloaded leader as no leader",
      patches: [
        {
          find: 'if (raft.reads.isFull) return rejectRead(raft, from, requestId, "tooManyReads");',
          replace: 'if (raft.reads.isFull) return rejectRead(raft, from, requestId, "noLeader");',
        },
      ],
      tests: ["node/reads"],
    },
  ],
  "packages/raft/src/core/pending-reads.ts": [
    {
      name: "confirm a read with an earlier heartbeat round",
      patches: [
        {
          find: "(this.#confirming[count] as PendingRead).round <= round) count++;",
          replace: "(this.#confirming[count] as PendingRead).round <= round + 1) count++;",
        },
      ],
      tests: ["property/reads", "core"],
      profile: "leaders",
    },
    {
      name: "leave forwarded reads pending after losing the leader",
      patches: [
        {
          find: 'for (const id of this.#forwarded) ready.push({ id, index: null, rejection: "noLeader" });',
          replace: "",
        },
      ],
      tests: ["core/check-quorum", "core/thesis-reads"],
    },
  ],
  "packages/raft/src/core/lease.ts": [
    {
      name: "ignore clock drift in the lease",
      patches: [
        { find: "(electionTicks - 1) * (1 - maxClockDrift)", replace: "(electionTicks - 1)" },
      ],
      tests: ["property/reads", "core"],
      profile: "leases",
    },
    {
      name: "extend the lease beyond the election timeout",
      patches: [{ find: "(electionTicks - 1) *", replace: "(electionTicks + 1) *" }],
      tests: ["property/reads", "core"],
      profile: "leases",
    },
  ],
  "packages/raft/src/core/replication.ts": [
    {
      name: "confirm a read round that never started",
      patches: [{ find: "&& message.readRound <= raft.reads.round", replace: "" }],
      tests: ["fuzz", "core"],
    },
  ],
  "packages/raft/src/core/election.ts": [
    {
      name: "forget the leader while lease reads are enabled",
      patches: [
        {
          find: "|| raft.leaderId === 0 || raft.config.leaseReads) return;",
          replace: "|| raft.leaderId === 0) return;",
        },
      ],
      tests: ["property/reads", "core"],
    },
    {
      name: "grant a vote during an earlier term's lease",
      patches: [
        {
          find: "const granted = free && !hasCarriedLease && ",
          replace: "const granted = free && ",
        },
      ],
      tests: ["property/reads", "core"],
    },
    {
      name: "grant a pre-vote during an earlier term's lease",
      patches: [
        {
          find: "const granted = free && raft.carriedLeaseTicks === 0 && ",
          replace: "const granted = free && ",
        },
      ],
      tests: ["property/reads", "core"],
    },
  ],
  "packages/raft/src/core/message-router.ts": [
    {
      name: "count ticks from before a heartbeat towards the election timeout",
      patches: [
        {
          find: "raft.electionElapsedTicks = -raft.ticksToCount;",
          replace: "raft.electionElapsedTicks = 0;",
        },
      ],
      tests: ["node", "property/reads", "core"],
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "confirm a read alone despite outgoing voters",
      patches: [
        {
          find: "return votersOutgoing.length === 0 || votersOutgoing.every((id) => id === this.id);",
          replace: "return true;",
        },
      ],
      tests: ["property/reads", "core"],
    },
  ],
  "packages/raft/src/node/calls/reads.ts": [
    {
      name: "count abandoned reads as pending",
      patches: [{ find: "this.#abandoned.push(id);", replace: "" }],
      tests: ["node/reads"],
    },
  ],
  "packages/raft/src/core/raft-core.ts": [
    {
      name: "measure the lease in ticks, so that it outlasts a pause",
      patches: [
        {
          find: "raft.now = input.now ?? null;",
          replace: "raft.now = (raft.now ?? 0) + (input.ticks ?? 0);",
        },
      ],
      profile: "leases",
    },
  ],
};
