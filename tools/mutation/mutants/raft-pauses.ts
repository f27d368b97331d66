import type { MutantsByFile } from "../mutant.ts";

/** Bugs in the announced pause of a leader. */
export const raftPausesMutants: MutantsByFile = {
  "packages/raft/src/core/read-index.ts": [
    {
      name: "extend the lease during an announced pause",
      patches: [
        {
          find: "raft.reads.lease.isValid(raft.now)",
          replace: "(raft.isLeaderPaused || raft.reads.lease.isValid(raft.now))",
        },
      ],
      tests: ["node/leader-pause"],
      profile: "server",
    },
  ],
  "packages/raft/src/core/tick.ts": [
    {
      name: "campaign during an announced pause",
      patches: [{ find: "if (raft.isLeaderPaused) raft.electionElapsedTicks = 0;", replace: "" }],
      tests: ["node/leader-pause"],
    },
    {
      name: "step down during an announced pause",
      patches: [{ find: "&& !raft.isLeaderPaused", replace: "" }],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/node/pause-timer.ts": [
    {
      name: "never let an announced pause expire",
      patches: [{ find: "this.#setPaused(false)", replace: "undefined" }],
      tests: ["node/leader-pause"],
    },
    {
      name: "keep the deadline of an earlier announced pause",
      patches: [{ find: "this.cancel();", replace: "" }],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/core/leader-pause.ts": [
    {
      name: "time out early after an announced pause",
      patches: [{ find: "raft.electionElapsedTicks = -raft.ticksToCount;", replace: "" }],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/core/early-election.ts": [
    {
      name: "keep an announced pause after a refused connection",
      patches: [{ find: "raft.isLeaderPaused = false;", replace: "" }],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/core/message-router.ts": [
    {
      name: "keep the announced pause of a leader that campaigns",
      patches: [
        { find: "if (message.from === raft.leaderId) setLeaderPaused(raft, false);", replace: "" },
      ],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/core/raft-state.ts": [
    {
      name: "pass an announced pause on to the next leader",
      patches: [
        {
          find: "this.isLeaderPaused = false; this.heartbeatElapsedTicks = 0;",
          replace: "this.heartbeatElapsedTicks = 0;",
        },
      ],
      tests: ["node/leader-pause"],
    },
  ],
  "packages/raft/src/node/raft-node.ts": [
    {
      name: "accept an announced pause of another term",
      patches: [{ find: "|| pause.term !== core.currentTerm", replace: "" }],
      tests: ["node/leader-pause"],
    },
  ],
};
