import type { Bug, Patch } from "../bug.js";

const bug = (name: string, file: string, find: string, replace: string, profile = "swarm"): Bug => {
  const patch: Patch = { file: `rpc/src/${file}`, find, replace };
  return { name, home: "rpc", patches: [patch], profile };
};

/**
 * Mistakes in @octopii/rpc, which clients on machines of their own speak. None that has callers wait for nothing: the client's own deadline ends
 * that, and its next attempt.
 */
export const rpcBugs: readonly Bug[] = [
  bug(
    "give an answer to whichever call is waiting",
    "caller-stream.ts",
    "const call = this.#pending.get(callId);",
    "const call = [...this.#pending.values()][0];",
  ),
  bug(
    "call what was sent unsent when the stream is lost",
    "caller-stream.ts",
    'call.reject(this.#unavailable(call, reason, call.unsent ? "failed" : "unknown"));',
    'call.reject(this.#unavailable(call, reason, "failed"));',
    "aimed",
  ),
  bug(
    "call a request that timed out unsent",
    "caller-stream.ts",
    '    this.#link.send(new PlainFrame({ frameType: frameTypes.cancel, extra: why, callId: call.callId }));\n    return "unknown";',
    '    this.#link.send(new PlainFrame({ frameType: frameTypes.cancel, extra: why, callId: call.callId }));\n    return "failed";',
  ),
  bug(
    "run the handler once more",
    "inbound-call.ts",
    "result = handler(payload, new CallContext(this));",
    "Promise.resolve(handler(payload, new CallContext(this))).catch(() => undefined);\n result = handler(payload, new CallContext(this));",
  ),
  bug(
    "tell every caller that nothing was done",
    "served-stream.ts",
    'const notExecuted = error.outcome === "failed" && error.method === null;',
    "const notExecuted = true;",
  ),
];
