import type { MutantsByFile } from "../mutant.ts";

/** Mutants of voting, terms and leadership transfer. */
export const raftElectionsMutants: MutantsByFile = {
  "packages/raft/src/core/election.ts": [
    {
      name: "vote twice in a term",
      patches: [
        {
          find: "const free = isRepeated ||",
          replace: "const free = raft.votedFor !== -1 ||",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "do not record the vote",
      patches: [{ find: "raft.votedFor = message.from;", replace: "" }],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "send a vote before it is durable",
      patches: [
        {
          find: 'raft.sendAfterAppend({ type: "RequestVoteResponse", group, from, to: message.from',
          replace: 'raft.send({ type: "RequestVoteResponse", group, from, to: message.from',
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "request votes before the self-vote is durable",
      patches: [
        {
          find: 'raft.sendAfterAppend({ type: "RequestVote",',
          replace: 'raft.send({ type: "RequestVote",',
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "count a grant from an earlier pre-vote",
      patches: [
        {
          find: "message.granted && message.term !== raft.currentTerm + 1",
          replace: "message.granted && message.term < 0",
        },
      ],
      tests: ["core/thesis-pre-vote"],
    },
    {
      name: "ignore the leader lease when voting",
      patches: [{ find: "return leaseTicksRemaining(raft) > 0;", replace: "return false;" }],
      tests: ["core/election", "property/reads"],
      profile: "leases",
    },
    {
      name: "forget the leader lease after a restart",
      patches: [
        {
          find: "return Math.max(raft.carriedLeaseTicks, currentLeaseTicks);",
          replace: "return currentLeaseTicks;",
        },
      ],
      tests: ["core/lease-reads"],
    },
    {
      name: "campaign as a non-voter",
      patches: [{ find: 'if (!raft.isVoter) return "notVoter";', replace: "" }],
      tests: ["core/election", "property/membership"],
    },
    {
      name: "ignore the commit index in vote messages",
      patches: [{ find: "raft.commitTo(commitIndex);", replace: "" }],
      tests: ["property/known-commit"],
    },
    {
      name: "take the commit index from a vote message without a matching entry",
      patches: [
        {
          find: "commitIndex <= raft.log.committedIndex || !raft.log.matches(commitIndex, commitTerm)",
          replace:
            "commitIndex <= raft.log.committedIndex || commitIndex > raft.log.lastIndex || commitTerm < 0",
        },
      ],
      tests: ["property/known-commit", "property/log"],
    },
    {
      name: "become leader before the self-vote is durable",
      patches: [
        {
          find: 'raft.sendAfterAppend({ type: "RequestVoteResponse", group: raft.group, from: raft.id, to: raft.id, term, granted: true });',
          replace:
            'raft.votes.set(raft.id, true); raft.sendAfterAppend({ type: "RequestVoteResponse", group: raft.group, from: raft.id, to: raft.id, term, granted: true });',
        },
        {
          find: 'raft.sendAfterAppend({ type: "RequestVote",',
          replace: 'raft.send({ type: "RequestVote",',
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "emit no leader event with a new role or term",
      patches: [
        { find: "this.leaderId });\n    this.#traceLeader();", replace: "this.leaderId });" },
      ],
      tests: ["core/leader-event"],
      profile: "server",
    },
    {
      name: "count votes from the previous campaign",
      patches: [
        {
          find: "this.pendingChangeIndex = 0; this.votes.clear();",
          replace: "this.pendingChangeIndex = 0;",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "keep the vote from the previous term",
      patches: [
        {
          find: "this.currentTerm = term; this.votedFor = 0;",
          replace: "this.currentTerm = term;",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "restart an election before slow disks can respond",
      patches: [
        {
          find: "const writeTicks = this.leaderId === 0 ?",
          replace: "const writeTicks = this.leaderId !== 0 ?",
        },
      ],
      tests: ["node/slow-writes"],
    },
  ],
  "packages/raft/src/log/raft-log.ts": [
    {
      name: "vote for a shorter log",
      patches: [
        {
          find: "(lastTerm === this.lastTerm && lastIndex >= this.lastIndex)",
          replace: "lastTerm === this.lastTerm",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "vote for a log that ends in an older term",
      patches: [
        {
          find: "return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);",
          replace: "return lastIndex >= this.lastIndex;",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "campaigns",
    },
  ],
  "packages/raft/src/core/output.ts": [
    {
      name: "write a new term without fsync",
      patches: [
        {
          find: "currentTerm !== last.currentTerm || votedFor !== last.votedFor",
          replace: "votedFor !== last.votedFor",
        },
      ],
      tests: ["core/election", "property/log"],
      profile: "swarm",
    },
    {
      name: "do not persist a vote in a stored term",
      patches: [{ find: "votedFor !== last.votedFor ||", replace: "" }],
      tests: ["core/writes"],
    },
  ],
  "packages/raft/src/quorum.ts": [
    {
      name: "treat half of the voters as a majority",
      patches: [{ find: "return (count >> 1) + 1;", replace: "return (count + 1) >> 1;" }],
      tests: ["quorum", "property/log"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/message-router.ts": [
    {
      name: "process messages from an earlier term",
      patches: [
        {
          find: "if (message.term < raft.currentTerm) return this.#handleStaleMessage(message);",
          replace: "",
        },
      ],
      tests: ["core/election", "property/log"],
    },
    {
      name: "follow a second leader in the same term",
      patches: [
        {
          find: 'if (raft.role === "leader" || (raft.leaderId !== 0 && raft.leaderId !== message.from)) {',
          replace: 'if (raft.role === "leader") {',
        },
      ],
      tests: ["core/election", "fuzz"],
    },
    {
      name: "raise the term on a pre-vote",
      patches: [
        {
          find: 'if (message.type === "PreVote" || (message.type === "PreVoteResponse" && message.granted)) return true;',
          replace: "",
        },
      ],
      tests: ["core/election", "property/log"],
    },
    {
      name: "accept TimeoutNow from a non-leader",
      patches: [
        {
          find: 'raft.role === "follower" && message.from === raft.leaderId',
          replace: 'raft.role === "follower"',
        },
      ],
      tests: ["core", "fuzz"],
    },
    {
      name: "accept an unbounded term increase",
      patches: [{ find: "term - this.#raft.currentTerm > maxTermJump", replace: "term < 0" }],
      tests: ["node/non-members"],
    },
    {
      name: "let a non-member raise the term as far as a member can",
      patches: [
        {
          find: "term - this.#membersTerm <= maxNonMemberTermJump",
          replace: "term - this.#raft.currentTerm <= maxTermJump",
        },
      ],
      tests: ["node/non-members"],
    },
  ],
  "packages/raft/src/core/tick.ts": [
    {
      name: "stay leader without a quorum",
      patches: [
        {
          find: "if (needsQuorum && !hasQuorum && !raft.isLeaderPaused) {",
          replace: "if (raft.config.checkQuorum && !hasQuorum && raft.currentTerm < 0) {",
        },
      ],
      tests: ["core/election", "property/log"],
    },
    {
      name: "skip activity tracking when checkQuorum is off",
      patches: [
        {
          find: "const hasQuorum = hasActiveQuorum(raft);",
          replace: "const hasQuorum = !raft.config.checkQuorum || hasActiveQuorum(raft);",
        },
      ],
      tests: ["core"],
    },
    {
      name: "never abort a leadership transfer",
      patches: [{ find: "abortTransfer(raft);", replace: "" }],
      tests: ["core/election", "property/log"],
    },
    {
      name: "stay leader with a stalled disk",
      patches: [
        {
          find: "stalledPart(raft) !== null && !raft.isOnlyVoter",
          replace: "stalledPart(raft) !== null && raft.isOnlyVoter",
        },
      ],
      tests: ["node/stalls"],
    },
    {
      name: "redirect callers to a leader that timed out",
      patches: [
        { find: 'if (raft.role === "follower" && raft.leaderId !== 0) {', replace: "if (false) {" },
      ],
      tests: ["node/stalls"],
    },
  ],
  "packages/raft/src/core/transfer.ts": [
    {
      name: "do not reset the timer for a second leadership transfer",
      patches: [{ find: "raft.transferElapsedTicks = 0;", replace: "" }],
      tests: ["core"],
    },
  ],
  "packages/raft/src/core/proposals.ts": [
    {
      name: "accept proposals during a leadership transfer",
      patches: [
        {
          find: 'return raft.transferTarget === 0 ? null : "transferring";',
          replace: "return null;",
        },
      ],
      tests: ["core/election"],
    },
  ],
  "packages/raft/src/core/follower.ts": [
    {
      name: "accept a configuration change with an unknown format version",
      patches: [
        {
          find: '!decoded.accepted && decoded.rejection.code === "unknownVersion"',
          replace: "false",
        },
      ],
      tests: ["core/membership-changes"],
    },
  ],
};
