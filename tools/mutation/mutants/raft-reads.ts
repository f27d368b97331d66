import type { Mutant } from "../mutant.js";

/** Mutants of linearizable reads and leases. */
export const raftReadsMutants: readonly Mutant[] = [
  {
    name: "serve a read before committing an entry in the current term",
    file: "packages/raft/src/core/read-index.ts",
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
    name: "confirm a read with an earlier heartbeat round",
    file: "packages/raft/src/core/pending-reads.ts",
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
    name: "read without a round trip on the leader of several voters",
    file: "packages/raft/src/core/read-index.ts",
    patches: [{ find: "raft.isOnlyVoter && log.restoringIndex", replace: "log.restoringIndex" }],
    tests: ["node/is-current"],
  },
  {
    name: "confirm a read without a quorum",
    file: "packages/raft/src/core/read-index.ts",
    patches: [
      { find: "if (raft.isOnlyVoter || (lease", replace: 'if (raft.role === "leader" || (lease' },
    ],
    tests: ["property/reads", "core"],
    profile: "leaders",
  },
  {
    name: "trust the lease after sending TimeoutNow",
    file: "packages/raft/src/core/read-index.ts",
    patches: [{ find: "&& !raft.leaseRevoked ", replace: "" }],
    tests: ["property/reads", "core"],
    profile: "leader-transfer",
  },
  {
    name: "ignore clock drift in the lease",
    file: "packages/raft/src/core/lease.ts",
    patches: [
      { find: "(electionTicks - 1) * (1 - maxClockDrift)", replace: "(electionTicks - 1)" },
    ],
    tests: ["property/reads", "core"],
    profile: "leases",
  },
  {
    name: "extend the lease beyond the election timeout",
    file: "packages/raft/src/core/lease.ts",
    patches: [{ find: "(electionTicks - 1) *", replace: "(electionTicks + 1) *" }],
    tests: ["property/reads", "core"],
    profile: "leases",
  },
  {
    name: "leave forwarded reads pending after losing the leader",
    file: "packages/raft/src/core/pending-reads.ts",
    patches: [
      {
        find: 'for (const id of this.#forwarded) ready.push({ id, index: null, rejection: "noLeader" });',
        replace: "",
      },
    ],
    tests: ["core/check-quorum", "core/thesis-reads"],
  },
  {
    name: "confirm a read round that never started",
    file: "packages/raft/src/core/replication.ts",
    patches: [{ find: "&& message.readRound <= raft.reads.round", replace: "" }],
    tests: ["fuzz", "core"],
  },
  {
    name: "forget the leader while lease reads are enabled",
    file: "packages/raft/src/core/election.ts",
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
    file: "packages/raft/src/core/election.ts",
    patches: [
      { find: "const granted = free && !hasCarriedLease && ", replace: "const granted = free && " },
    ],
    tests: ["property/reads", "core"],
  },
  {
    name: "grant a pre-vote during an earlier term's lease",
    file: "packages/raft/src/core/election.ts",
    patches: [
      {
        find: "const granted = free && raft.carriedLeaseTicks === 0 && ",
        replace: "const granted = free && ",
      },
    ],
    tests: ["property/reads", "core"],
  },
  {
    name: "count ticks from before a heartbeat towards the election timeout",
    file: "packages/raft/src/core/message-router.ts",
    patches: [
      {
        find: "raft.electionElapsedTicks = -raft.ticksToCount;",
        replace: "raft.electionElapsedTicks = 0;",
      },
    ],
    tests: ["node", "property/reads", "core"],
  },
  {
    name: "confirm a read alone despite outgoing voters",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [
      {
        find: "return votersOutgoing.length === 0 || votersOutgoing.every((id) => id === this.id);",
        replace: "return true;",
      },
    ],
    tests: ["property/reads", "core"],
  },
  {
    name: "count abandoned reads as pending",
    file: "packages/raft/src/node/calls/reads.ts",
    patches: [{ find: "this.#abandoned.push(id);", replace: "" }],
    tests: ["node/reads"],
  },
  {
    name: "report an overloaded leader as no leader",
    file: "packages/raft/src/core/read-index.ts",
    patches: [
      {
        find: 'if (raft.reads.isFull) return rejectRead(raft, from, requestId, "tooManyReads");',
        replace: 'if (raft.reads.isFull) return rejectRead(raft, from, requestId, "noLeader");',
      },
    ],
    tests: ["node/reads"],
  },
  {
    name: "measure the lease in ticks, so that it outlasts a pause",
    file: "packages/raft/src/core/raft-core.ts",
    patches: [
      {
        find: "raft.now = input.now ?? null;",
        replace: "raft.now = (raft.now ?? 0) + (input.ticks ?? 0);",
      },
    ],
    profile: "leases",
  },
];
