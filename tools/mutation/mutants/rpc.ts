import type { Mutant } from "../mutant.js";

/**
 * Mutants of @octopii/rpc. None of them merely leaves a call unanswered, because the client's
 * deadline and retry would hide that from the simulator.
 */
export const rpcMutants: readonly Mutant[] = [
  {
    name: "deliver a response to the wrong call",
    file: "packages/rpc/src/connection/client-stream.ts",
    patches: [
      {
        find: "const call = this.#pending.get(callId);",
        replace: "const call = [...this.#pending.values()][0];",
      },
    ],
    profile: "swarm",
  },
  {
    name: "report a sent request as failed when the stream is lost",
    file: "packages/rpc/src/connection/client-stream.ts",
    patches: [
      {
        find: 'call.reject(this.#createUnavailableError(call, reason, call.unsent ? "failed" : "unknown"));',
        replace: 'call.reject(this.#createUnavailableError(call, reason, "failed"));',
      },
    ],
    profile: "targeted",
  },
  {
    name: "report a timed-out request as failed",
    file: "packages/rpc/src/connection/client-stream.ts",
    patches: [
      {
        find: 'this.frames.send(new PlainFrame({ frameType: frameTypes.cancel, extra: reason, callId: call.callId })); return "unknown";',
        replace:
          'this.frames.send(new PlainFrame({ frameType: frameTypes.cancel, extra: reason, callId: call.callId })); return "failed";',
      },
    ],
    profile: "swarm",
  },
  {
    name: "run the handler twice",
    file: "packages/rpc/src/connection/inbound-call.ts",
    patches: [
      {
        find: "result = runDetached",
        replace:
          "Promise.resolve(handler(payload, new CallContext(this))).catch(() => undefined); result = runDetached",
      },
    ],
    profile: "swarm",
  },
  {
    name: "report every error as not executed",
    file: "packages/rpc/src/connection/server-stream.ts",
    patches: [
      {
        find: 'const notExecuted = error.outcome === "failed" && error.method === null;',
        replace: "const notExecuted = true;",
      },
    ],
    profile: "swarm",
  },
];
