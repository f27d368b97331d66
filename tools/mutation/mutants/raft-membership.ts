import type { MutantsByFile } from "../mutant.ts";

/** Mutants of configuration changes. */
export const raftMembershipMutants: MutantsByFile = {
  "packages/raft/src/quorum.ts": [
    {
      name: "commit with only the incoming quorum",
      patches: [{ find: "return Math.min(incoming, outgoing);", replace: "return incoming;" }],
      tests: ["quorum", "property/membership"],
      profile: "swarm",
    },
    {
      name: "elect a leader with only the incoming quorum",
      patches: [
        {
          find: 'if (votersOutgoing.length === 0 || incoming === "lost") return incoming;',
          replace: "if (votersOutgoing.length >= 0) return incoming;",
        },
      ],
      tests: ["quorum", "property/membership"],
      profile: "targeted",
    },
  ],
  "packages/raft/src/core/follower.ts": [
    {
      name: "wait for a configuration change that was truncated",
      patches: [
        {
          find: "raft.unappliedChangeIndexes = raft.unappliedChangeIndexes.filter((ahead) => ahead < index);",
          replace: "",
        },
      ],
      tests: ["core"],
    },
    {
      name: "reject a snapshot that predates this node's membership",
      patches: [
        {
          find: "if (!outcome.accepted) return ignored();",
          replace:
            "if (!outcome.accepted || !outcome.membership.progress.some(({ id }) => id === raft.id)) return ignored();",
        },
      ],
      tests: ["core", "property/membership"],
    },
    {
      name: "ignore a snapshot's configuration",
      patches: [
        {
          find: "switchTo(raft, outcome.membership.configuration, snapshot.index, []);",
          replace: "",
        },
      ],
      tests: ["core", "property/membership"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "count learners towards the commit quorum",
      patches: [
        {
          find: "quorumMatchIndex(): Index { return jointCommittedIndex(this.configuration.voters,",
          replace:
            "quorumMatchIndex(): Index { return jointCommittedIndex([...this.configuration.voters, ...this.configuration.learners],",
        },
      ],
      tests: ["core", "property/membership"],
      profile: "swarm",
    },
    {
      name: "count learners' votes",
      patches: [
        {
          find: "return jointVoteResult(this.configuration.voters,",
          replace:
            "return jointVoteResult([...this.configuration.voters, ...this.configuration.learners],",
        },
      ],
      tests: ["core", "property/membership"],
    },
    {
      name: "forget pending configuration changes on becoming leader",
      patches: [{ find: "this.pendingChangeIndex = this.log.lastIndex;", replace: "" }],
      tests: ["core", "property/membership"],
    },
    {
      name: "keep the progress of a member that was removed and re-added",
      patches: [{ find: "for (const id of added) known.delete(id);", replace: "" }],
      tests: ["core", "property/membership"],
    },
  ],
  "packages/raft/src/core/raft-core.ts": [
    {
      name: "apply a configuration change when it is appended",
      patches: [
        {
          find: "if (raft.barrierIndex !== 0) finishConfigChange(raft);",
          replace:
            'applyConfigurations(raft, raft.log.submittedIndex < raft.log.lastIndex ? raft.log.cached(raft.log.submittedIndex + 1, raft.log.lastIndex, 1e9).filter(({ kind }) => kind === "configuration") : []); if (raft.barrierIndex !== 0) finishConfigChange(raft);',
        },
      ],
      tests: ["core", "property/membership"],
    },
    {
      name: "stay leader after being removed",
      patches: [{ find: "raft.becomeFollower(currentTerm, 0);", replace: "" }],
      tests: ["core", "property/membership"],
    },
    {
      name: "omit the learners from a snapshot's configuration",
      patches: [
        {
          find: "{ index, term: log.termAt(index), configuration };",
          replace:
            "{ index, term: log.termAt(index), configuration: { ...configuration, learners: [] } };",
        },
      ],
      tests: ["core", "property/membership"],
    },
  ],
  "packages/raft/src/configuration/membership-builder.ts": [
    {
      name: "enter a joint configuration without the outgoing voters",
      patches: [
        {
          find: "for (const member of this.#members.values()) member.isOutgoingVoter = member.isVoter;",
          replace: "",
        },
      ],
      tests: ["configuration", "property/membership"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/membership.ts": [
    {
      name: "never leave a joint configuration",
      patches: [
        {
          find: "if (!configuration.autoLeave || role",
          replace: 'if (role !== "follower" || role',
        },
      ],
      tests: ["core", "property/membership"],
      profile: "swarm",
    },
    {
      name: "accept a change that leaves no active quorum",
      patches: [{ find: "if (!request.mustKeepQuorum)", replace: "if (request !== undefined)" }],
      tests: ["core", "node"],
    },
  ],
  "packages/raft/src/configuration/changer.ts": [
    {
      name: "change several voters in one step",
      patches: [{ find: "if (changed.length <= 1) return outcome;", replace: "return outcome;" }],
      tests: ["configuration"],
    },
  ],
  "packages/raft/src/core/proposals.ts": [
    {
      name: "propose a change before the last one is applied",
      patches: [
        {
          find: "(pendingChange(raft) ?? findChangeRejection(raft, request))",
          replace: "findChangeRejection(raft, request)",
        },
      ],
      tests: ["core", "property/membership"],
    },
  ],
  "packages/raft/src/core/election.ts": [
    {
      name: "campaign while a committed change is not applied",
      patches: [
        {
          find: 'return hasUnappliedChange(raft, kind === "transfer" ? lastIndex : committedIndex) ? "unappliedChange" : null;',
          replace: "return null;",
        },
      ],
      tests: ["core", "property/membership"],
      profile: "campaigns",
    },
    {
      name: "campaign for a transfer with unapplied configuration changes",
      patches: [
        { find: 'kind === "transfer" ? lastIndex : committedIndex', replace: "committedIndex" },
      ],
      tests: ["core", "property/membership"],
    },
  ],
  "packages/raft/src/core/transfer.ts": [
    {
      name: "postpone the quorum check on a leadership transfer",
      patches: [
        {
          find: "raft.transferElapsedTicks = 0;",
          replace: "raft.transferElapsedTicks = raft.electionElapsedTicks = 0;",
        },
      ],
      tests: ["core"],
    },
  ],
};
