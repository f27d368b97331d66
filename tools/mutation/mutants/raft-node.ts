import type { MutantsByFile } from "../mutant.ts";

/** Mutants of the node that drives the Raft core, and of the wire codec. */
export const raftNodeMutants: MutantsByFile = {
  "packages/raft/src/node/write-queue.ts": [
    {
      name: "report a write as complete before storage finishes it",
      patches: [
        { find: "isDone: stored === undefined };", replace: "isDone: true };" },
        {
          find: "if (stored === undefined) return this.#report();",
          replace: "this.#report(); if (stored === undefined) return;",
        },
      ],
      tests: ["node"],
    },
    {
      name: "wait only for the oldest write when syncing the log",
      patches: [
        {
          find: "for (const { stored } of [...this.#inFlight]) await stored;",
          replace: "for (const { stored } of this.#inFlight.slice(0, 1)) await stored;",
        },
      ],
      tests: ["node"],
    },
  ],
  "packages/raft/src/node/calls/proposals.ts": [
    {
      name: "resolve a proposal with an entry from another term",
      patches: [
        {
          find: "if (waiter.index === index && waiter.term === term)",
          replace: "if (waiter.index === index)",
        },
      ],
      tests: ["node"],
    },
    {
      name: "report a proposal that a snapshot covers as failed",
      patches: [
        { find: "waiter.reject(resultMissed());", replace: "waiter.reject(leadershipLost());" },
      ],
      tests: ["node/proposals"],
    },
  ],
  "packages/raft/src/node/driver.ts": [
    {
      name: "accept a message with a forged sender",
      patches: [
        { find: 'else if (message.from !== from) dropped(message, "unknownSender");', replace: "" },
      ],
      tests: ["node"],
    },
    {
      name: "install a snapshot before its data arrives",
      patches: [
        {
          find: "await this.#snapshots.receiver.receive(message, chunks);",
          replace: "this.#snapshots.receiver.receive(message, chunks).catch(() => undefined);",
        },
      ],
      tests: ["fuzz/node", "node"],
    },
    {
      name: "keep reading a log that a snapshot has replaced",
      patches: [{ find: "if (write.snapshot !== null) this.#applier.supersede();", replace: "" }],
      tests: ["fuzz/node", "node"],
    },
    {
      name: "delete local snapshots before the leader's is installed",
      patches: [{ find: "if (appliedIndex < compactedIndex) return;", replace: "" }],
      tests: ["fuzz/node", "node"],
    },
  ],
  "packages/raft/src/node/calls/reads.ts": [
    {
      name: "serve a read before its index is applied",
      patches: [
        {
          find: "if (index <= readableIndex) waiter.resolve(index);",
          replace: "if (index >= 0) waiter.resolve(index);",
        },
      ],
      tests: ["fuzz/node", "node"],
      profile: "swarm",
    },
  ],
  "packages/raft/src/core/raft-core.ts": [
    {
      name: "serve a read during a snapshot restore",
      patches: [
        {
          find: "return restoringIndex === 0 ? appliedIndex : 0;",
          replace: "return restoringIndex === 0 ? appliedIndex : appliedIndex;",
        },
      ],
      tests: ["fuzz/node", "node"],
    },
  ],
  "packages/raft/src/node/raft-node-context.ts": [
    {
      name: "leave calls pending when the node stops",
      patches: [
        { find: "this.calls.rejectAll((outcome) => stoppedError(error, outcome));", replace: "" },
      ],
      tests: ["node"],
    },
  ],
  "packages/raft/src/wire/byte-reader.ts": [
    {
      name: "decode an invalid boolean",
      patches: [
        {
          find: "if (value > 1) throw new MalformedBytes(",
          replace: "if (value > 999) throw new MalformedBytes(",
        },
      ],
      tests: ["wire", "fuzz"],
    },
  ],
  "packages/raft/src/wire/message-codec.ts": [
    {
      name: "trust a count that exceeds the remaining bytes",
      patches: [
        { find: "if (count * minMessageBytes > reader.remaining)", replace: "if (count < 0)" },
      ],
      tests: ["wire"],
    },
  ],
  "packages/raft/src/node/load-node-start.ts": [
    {
      name: "open a log whose last term exceeds the hard state's",
      patches: [
        {
          find: "if (lastTerm > hardState.currentTerm) {",
          replace: "if (lastTerm > hardState.currentTerm + 2 ** 50) {",
        },
      ],
      tests: ["node"],
    },
  ],
  "packages/raft/src/node/snapshots/snapshots.ts": [
    {
      name: "resume with an infinite byte count",
      patches: [{ find: "Math.min(bytes, this.#context.config.snapshotBytes)", replace: "bytes" }],
      tests: ["node/open-raft-node"],
    },
  ],
};
