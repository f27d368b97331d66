import type { MutantsByFile } from "../mutant.ts";

/** Mutants of log replication, commitment, durability and snapshots. */
export const raftLogMutants: MutantsByFile = {
  "packages/raft/src/core/replication.ts": [
    {
      name: "commit an earlier term's entry by counting replicas",
      patches: [
        { find: "if (raft.log.termAt(index) !== raft.currentTerm) return false;", replace: "" },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "count the leader's entries before they are durable",
      patches: [
        {
          find: "own?.updateMatchIndex(durableIndex) === true && advanceCommit(raft, durableIndex)",
          replace:
            "own?.updateMatchIndex(raft.log.lastIndex) === true && advanceCommit(raft, raft.log.lastIndex)",
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "resend a probe's entries with every heartbeat",
      patches: [{ find: "if (isProbed) return emitAppend(raft, progress, [], 0);", replace: "" }],
      tests: ["node/slow-link"],
    },
    {
      name: "never resend a lost probe",
      patches: [
        {
          find: 'progress.flowPaused = false; raft.scheduleSend(progress, "always");',
          replace: 'raft.scheduleSend(progress, "always");',
        },
      ],
      tests: ["core", "property/log"],
    },
    {
      name: "send fetched entries that have since been overwritten",
      patches: [
        {
          find: "if (!fetched.entries.every((entry) => raft.log.matches(entry.index, entry.term))) return;",
          replace: "",
        },
      ],
      tests: ["core", "property/log"],
    },
    {
      name: "accept a response for entries that were never sent",
      patches: [
        {
          find: "if (message.index > raft.log.lastIndex) {",
          replace: "if (message.index < 0) {",
        },
      ],
      tests: ["fuzz"],
    },
  ],
  "packages/raft/src/core/follower.ts": [
    {
      name: "acknowledge entries before they are durable",
      patches: [
        {
          find: 'raft.sendAfterAppend({ type: "AppendEntriesResponse", group, from, to, term, rejected: false',
          replace:
            'raft.send({ type: "AppendEntriesResponse", group, from, to, term, rejected: false',
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "append after an entry that does not match",
      patches: [
        {
          find: "if (!log.matches(message.prevLogIndex, message.prevLogTerm)) return reject(raft, message);",
          replace: "if (message.prevLogIndex > log.lastIndex) return reject(raft, message);",
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "truncate committed entries",
      patches: [
        {
          find: "if (message.prevLogIndex < log.committedIndex) return acknowledge(raft, message.from, log.committedIndex);",
          replace: "",
        },
        {
          find: "if (contradiction !== 0)",
          replace: "if (contradiction < 0)",
        },
      ],
      tests: ["core/divergence", "fuzz", "core/replication"],
    },
    {
      name: "truncate matching entries",
      patches: [
        {
          find: "if (!raft.log.matches(entry.index, entry.term)) break;",
          replace: "if (raft.log.committedIndex < entry.index) break;",
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "commit entries that the leader did not send",
      patches: [
        {
          find: "raft.commitTo(Math.min(message.leaderCommit, lastNewIndex));",
          replace: "raft.commitTo(Math.min(message.leaderCommit, log.lastIndex));",
        },
      ],
      tests: ["core/replication", "property/log"],
    },
    {
      name: "acknowledge the last index instead of the commit index",
      patches: [
        {
          find: "return acknowledge(raft, message.from, log.committedIndex);",
          replace: "return acknowledge(raft, message.from, log.lastIndex);",
        },
      ],
      tests: ["core/paper-replication"],
    },
    {
      name: "acknowledge the last index instead of the last received index",
      patches: [
        {
          find: "acknowledge(raft, message.from, lastNewIndex);",
          replace: "acknowledge(raft, message.from, log.lastIndex);",
        },
      ],
      tests: ["core/paper-replication"],
    },
    {
      name: "install a snapshot over newer commits",
      patches: [
        { find: "if (snapshot.index <= log.committedIndex) return ignored();", replace: "" },
      ],
      tests: ["core", "property/snapshots"],
    },
    {
      name: "restore a snapshot that the log already contains",
      patches: [
        {
          find: "if (log.matches(snapshot.index, snapshot.term)) {",
          replace: "if (log.matches(snapshot.index, -7)) {",
        },
      ],
      tests: ["core", "property/snapshots"],
    },
  ],
  "packages/raft/src/core/send.ts": [
    {
      name: "send a commit index beyond the follower's match index",
      patches: [
        {
          find: "acknowledgedTerm === 0 ? 0 : Math.min(acknowledgedIndex, raft.log.committedIndex);",
          replace: "raft.log.committedIndex;",
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "drop a pending commit broadcast",
      patches: [
        {
          find: 'if (progress.due === "commit") progress.due = "commitNow";',
          replace: 'if (progress.due === "commit") progress.due = "nothing";',
        },
      ],
      tests: ["core/commit", "node/turns"],
    },
  ],
  "packages/raft/src/core/pending-writes.ts": [
    {
      name: "treat an overwritten write as durable (ABA)",
      patches: [
        {
          find: "for (const write of this.#writes) if (write.lastIndex >= index) write.lastIndex = index - 1;",
          replace: "",
        },
      ],
      tests: ["core/replication", "property/log"],
    },
    {
      name: "treat a write that a snapshot replaced as durable",
      patches: [{ find: "for (const write of this.#writes) write.lastIndex = 0;", replace: "" }],
      tests: ["core", "property/snapshots"],
    },
  ],
  "packages/raft/src/log/raft-log.ts": [
    {
      name: "keep the durable index after truncation",
      patches: [
        { find: "this.durableIndex = Math.min(this.durableIndex, index - 1);", replace: "" },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
    {
      name: "apply entries that are not durable locally",
      patches: [
        {
          find: "return Math.min(this.committedIndex, this.durableIndex);",
          replace: "return this.committedIndex;",
        },
      ],
      tests: ["core", "property"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/output.ts": [
    {
      name: "acknowledge a snapshot before it is installed",
      patches: [
        {
          find: "const lazy = entries.length === 0 && snapshot === null && !mustSync",
          replace: "const lazy = entries.length === 0 && !mustSync",
        },
      ],
      tests: ["core", "property/snapshots"],
      profile: "swarm",
    },
    {
      name: "apply while a snapshot is restored",
      patches: [{ find: "if (log.restoringIndex !== 0 || ", replace: "if (" }],
      tests: ["core", "property/snapshots"],
    },
    {
      name: "never report completion of an awaited write",
      patches: [
        {
          find: "const awaited = releases.length > 0 || snapshot !== null || raft.isOnlyVoter;",
          replace: "const awaited = false;",
        },
      ],
      tests: ["node/turns", "core/writes"],
    },
  ],
  "packages/raft/src/core/progress.ts": [
    {
      name: "keep probing at the same index",
      patches: [
        {
          find: "this.nextIndex = Math.max(Math.min(rejectedIndex, hint + 1), this.matchIndex + 1);",
          replace: "",
        },
      ],
      tests: ["core/replication", "property/log"],
    },
    {
      name: "move below the match index on a stale rejection",
      patches: [{ find: "if (rejectedIndex <= this.matchIndex) return false;", replace: "" }],
      tests: ["core"],
    },
    {
      name: "wait indefinitely for a stalled log read",
      patches: [
        {
          find: "this.awaitingReadFrom !== 0 && tick < this.#readDeadlineTick",
          replace: "this.awaitingReadFrom !== 0",
        },
      ],
      tests: ["node/log-read-stalls"],
    },
    {
      name: "count a member with a stalled disk as active",
      patches: [
        {
          find: "this.activity.hasRecentContact && !this.activity.isStalled",
          replace: "this.activity.hasRecentContact",
        },
      ],
      tests: ["node/membership"],
    },
  ],
  "packages/raft/src/core/inflights.ts": [
    {
      name: "never free the in-flight window",
      patches: [
        {
          find: "while (this.#count > 0 && (this.#lastIndexes[this.#start] as Index) <= index) {",
          replace: "while (this.#count > 0 && (this.#lastIndexes[this.#start] as Index) < 0) {",
        },
      ],
      tests: ["core/replication", "property/log"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/proposals.ts": [
    {
      name: "ignore the limit on unapplied bytes",
      patches: [
        { find: "return unapplied > 0 && unapplied", replace: "return unapplied < 0 && unapplied" },
      ],
      tests: ["core"],
    },
  ],
  "packages/raft/src/core/well-formed.ts": [
    {
      name: "accept entries out of order",
      patches: [{ find: "entry.index !== ++index ||", replace: "++index < 0 ||" }],
      tests: ["fuzz", "wire"],
    },
  ],
  "packages/raft/src/core/message-router.ts": [
    {
      name: "accept a message for another group",
      patches: [
        {
          find: "if (message.group !== raft.group || message.to !== raft.id)",
          replace: "if (message.to !== raft.id)",
        },
      ],
      tests: ["fuzz"],
    },
    {
      name: "accept responses from non-members",
      patches: [
        {
          find: 'isResponse(message) && message.from !== raft.id && !this.isKnownMember(message.from)) return raft.drop(message, "unknownSender");',
          replace:
            "isResponse(message) && message.from !== raft.id && !this.isKnownMember(message.from)) {}",
        },
      ],
      tests: ["fuzz", "core"],
    },
  ],
  "packages/raft/src/core/raft-core.ts": [
    {
      name: "remove a member before sending the pending commit index",
      patches: [{ find: "sendAllDue(raft);", replace: "" }],
      tests: ["core/commit"],
    },
    {
      name: "apply nothing after a synchronous write",
      patches: [
        { find: "committedIndex > durableIndex || restoringIndex", replace: "restoringIndex" },
      ],
      tests: ["core/writes"],
    },
  ],
  "packages/raft/src/core/transfer.ts": [
    {
      name: "send TimeoutNow before the pending commit index",
      patches: [{ find: "sendAllDue(raft);", replace: "void sendAllDue;" }],
      tests: ["core/commit", "core/thesis-transfer"],
    },
  ],
};
