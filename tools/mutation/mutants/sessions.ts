import type { MutantsByFile } from "../mutant.ts";

/** Mutants of sessions, which apply each command once and in its caller's order. */
export const sessionMutants: MutantsByFile = {
  "packages/core/src/protocol/error-mapping.ts": [
    {
      name: "retry a call without a session after an unknown outcome",
      patches: [
        {
          find: '(isIdempotent || getOutcome(error) === "failed")',
          replace: "(isIdempotent || getOutcome(error) !== undefined)",
        },
      ],
      tests: ["protocol/retry-state"],
    },
    {
      name: "report an unknown outcome as failed",
      patches: [
        {
          find: "(raftCodes[error.code], error.message, { outcome: error.outcome",
          replace: '(raftCodes[error.code], error.message, { outcome: "failed"',
        },
      ],
      profile: "swarm",
    },
  ],
  "packages/core/src/replication/session-table.ts": [
    {
      name: "apply a session's duplicate command again",
      patches: [
        {
          find: "if (known !== undefined) return copyResult(known);",
          replace: "if (known !== undefined) return apply();",
        },
      ],
      profile: "swarm",
    },
    {
      name: "lose session results in a snapshot",
      patches: [{ find: "session.results.set(sequence, kept);", replace: "" }],
      profile: "swarm",
    },
    {
      name: "lose the sessions in a snapshot",
      patches: [
        {
          find: "this.#sessions.set(session.id, session); for (let i",
          replace: "for (let i",
        },
      ],
      profile: "swarm",
    },
    {
      name: "forget that a command ran when its result is dropped",
      patches: [
        {
          find: 'session.results.set(sequence, isApplied ? "applied" : "rejected");',
          replace: "session.results.delete(sequence);",
        },
      ],
      tests: ["replication/session-table"],
    },
    {
      name: "evict sessions before dropping large results",
      patches: [{ find: "this.dropResults(bytes, shrunkBytes);", replace: "void bytes;" }],
      tests: ["replication/session-table"],
    },
    {
      name: "apply a call that a later one has overtaken",
      patches: [{ find: "position !== 0 && position <= lastPosition", replace: "false" }],
      tests: ["replication/session-table"],
      profile: "order",
    },
    {
      name: "report a dropped result as a rejection",
      patches: [{ find: 'return "dropped";', replace: "return droppedRejection;" }],
      profile: "deploys-typed",
    },
  ],
  "packages/core/src/protocol/session.ts": [
    {
      name: "move a command that may have run to another session",
      // `SessionCall.place` asserts the same rule, so deleting the check would only fail the call.
      patches: [{ find: "if (call.mayHaveRun) throw error;", replace: "call.mayHaveRun = false;" }],
      tests: ["protocol/session-rules"],
    },
    {
      name: "keep the sequence of a refused command",
      patches: [{ find: "commands.markUnused(sequence);", replace: "void sequence;" }],
      tests: ["protocol/session-rules"],
    },
    {
      name: "resend a typed command under a new sequence",
      patches: [
        {
          find: "if (isEarlyError(error))",
          replace:
            "if (call.mayHaveRun) { call.requeue(); this.#advance(); } if (isEarlyError(error))",
        },
      ],
      profile: "deploys-typed",
    },
    {
      name: "resend a typed command in another session",
      // `SessionCall.place` asserts the same rule, so deleting the check would only fail the call.
      patches: [{ find: "if (call.mayHaveRun) throw error;", replace: "call.mayHaveRun = false;" }],
      profile: "deploys-typed",
    },
    {
      name: "report a typed command that may have run as failed",
      patches: [
        {
          find: "return isUnknown ? withCommandId(error, commands.label, call) : error;",
          replace: 'return withOutcome(error, "failed");',
        },
      ],
      profile: "deploys-typed",
    },
  ],
  "packages/core/src/protocol/session-call.ts": [
    {
      name: "send a command without naming the call before it",
      patches: [{ find: "? previous.#position : 0", replace: "? 0 : 0" }],
      tests: ["protocol/command-order"],
      profile: "order",
    },
    {
      name: "send a command without a position",
      patches: [{ find: "position: this.#position,", replace: "position: 0," }],
      tests: ["protocol/command-order"],
      profile: "order",
    },
  ],
  "packages/core/src/replication/sequencer.ts": [
    {
      name: "refuse an early command instead of holding it",
      patches: [
        { find: "this.#withdrawn.has(formatWithdrawal(session, previous))", replace: "true" },
      ],
      tests: ["protocol/command-order"],
    },
  ],
  "packages/core/src/machines/typed/run-with-key.ts": [
    {
      name: "overlook the idempotency key of a pending entry",
      patches: [{ find: "pending.findRecord(hash) ?? ", replace: "" }],
      tests: ["machines/idempotency-keys"],
      profile: "order",
    },
  ],
  "packages/core/src/machines/typed/replicated-state.ts": [
    {
      name: "lose the idempotency keys in a snapshot",
      patches: [{ find: "this.keys.capture()", replace: "null" }],
      tests: ["machines/idempotency-keys"],
      profile: "order",
    },
  ],
};
