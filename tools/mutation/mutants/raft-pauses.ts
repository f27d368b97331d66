import type { Mutant } from "../mutant.js";

/** Bugs in the announced pause of a leader. */
export const raftPausesMutants: readonly Mutant[] = [
  {
    name: "extend the lease during an announced pause",
    file: "packages/raft/src/core/read-index.ts",
    patches: [
      {
        find: "raft.reads.lease.isValid(raft.now)",
        replace: "(raft.isLeaderPaused || raft.reads.lease.isValid(raft.now))",
      },
    ],
    tests: ["node/leader-pause"],
    profile: "server",
  },
  {
    name: "campaign during an announced pause",
    file: "packages/raft/src/core/tick.ts",
    patches: [{ find: "if (raft.isLeaderPaused) raft.electionElapsedTicks = 0;", replace: "" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "step down during an announced pause",
    file: "packages/raft/src/core/tick.ts",
    patches: [{ find: "&& !raft.isLeaderPaused", replace: "" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "never let an announced pause expire",
    file: "packages/raft/src/node/pause-timer.ts",
    patches: [{ find: "this.#setPaused(false)", replace: "undefined" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "keep the deadline of an earlier announced pause",
    file: "packages/raft/src/node/pause-timer.ts",
    patches: [{ find: "this.cancel();", replace: "" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "time out early after an announced pause",
    file: "packages/raft/src/core/leader-pause.ts",
    patches: [{ find: "raft.electionElapsedTicks = -raft.ticksToCount;", replace: "" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "keep an announced pause after a refused connection",
    file: "packages/raft/src/core/early-election.ts",
    patches: [{ find: "raft.isLeaderPaused = false;", replace: "" }],
    tests: ["node/leader-pause"],
  },
  {
    name: "keep the announced pause of a leader that campaigns",
    file: "packages/raft/src/core/message-router.ts",
    patches: [
      { find: "if (message.from === raft.leaderId) setLeaderPaused(raft, false);", replace: "" },
    ],
    tests: ["node/leader-pause"],
  },
  {
    name: "pass an announced pause on to the next leader",
    file: "packages/raft/src/core/raft-state.ts",
    patches: [
      {
        find: "this.isLeaderPaused = false; this.heartbeatElapsedTicks = 0;",
        replace: "this.heartbeatElapsedTicks = 0;",
      },
    ],
    tests: ["node/leader-pause"],
  },
  {
    name: "accept an announced pause of another term",
    file: "packages/raft/src/node/raft-node.ts",
    patches: [{ find: "|| pause.term !== core.currentTerm", replace: "" }],
    tests: ["node/leader-pause"],
  },
];
