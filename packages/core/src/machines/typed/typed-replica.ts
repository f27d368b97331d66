import { concatBytes, getErrorMessage } from "@octopii/common";
import { type Codec, cborCodec } from "@octopii/rpc";
import { isRejection, Rejection, type Restorable } from "../../types/state-machine.js";
import { addNewFields, listInitialFields, markInitial, stateCodec } from "./state-codec.js";

type Handlers = Record<string, (state: never, input: never) => unknown>;

/** Encodes results and calls. A call is `[name, input]`, or `[null, message]` for a rejection. */
export const callCodec: Codec<unknown> = cborCodec();

/** The state is encoded around the first calls of each handler, so that a mistake shows early. */
const maxCheckedCalls = 20;
const maxCheckedBytes = 64 * 1024;
const maxMessageLength = 500;

/** Creates one replica of a `defineStateMachine` definition. */
export function createTypedReplica(
  name: string,
  initial: Uint8Array,
  commands: Handlers,
  queries: Handlers,
): Restorable {
  let state = markInitial(stateCodec.decode(initial));
  /** The commands that were screened but not applied yet, in order. */
  let pending: Uint8Array[] = [];
  /** The leader's copy of the state, which has also run the pending commands. */
  let trial: object | null = null;
  /** False from a failed copy until the next snapshot. Commands still run, so one can repair it. */
  let isPlainData = true;
  const runChecked = createCheckedRunner();
  const dropTrial = (): void => {
    trial = null;
    pending = [];
  };
  const tryCommand = (command: Uint8Array): Uint8Array => {
    try {
      trial ??= predictState(state, commands, pending);
    } catch {
      isPlainData = false;
      return command;
    }
    try {
      runChecked(commands, trial, command, true);
    } catch (error) {
      if (isRejection(error)) return command;
      trial = null;
      const reason = getErrorMessage(error).slice(0, maxMessageLength);
      return callCodec.encode([null, `The command failed and changed nothing: ${reason}`]);
    }
    return command;
  };
  return {
    name,
    screen(command, isIdle) {
      // A proposal that failed has changed only the copy.
      if (isIdle && pending.length > 0) dropTrial();
      const screened = isPlainData ? tryCommand(command) : command;
      pending.push(screened);
      return screened;
    },
    apply(command) {
      const expected = pending.shift();
      if (expected === undefined || Buffer.compare(expected, command) !== 0) dropTrial();
      return run(commands, state, decodeCall(command));
    },
    query: (request) => runChecked(queries, state, request, false),
    snapshot() {
      const saved = stateCodec.encode(state);
      isPlainData = true;
      const known = listInitialFields(state, stateCodec.decode(initial)) ?? {};
      return { chunks: [callCodec.encode([saved, stateCodec.encode(known)])] };
    },
    async restore(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      const [saved, known] = callCodec.decode(concatBytes(parts)) as [Uint8Array, Uint8Array];
      state = stateCodec.decode(saved);
      addNewFields(state, stateCodec.decode(known), stateCodec.decode(initial));
      dropTrial();
    },
  };
}

/** Returns a copy of `state` that has run the pending commands. */
function predictState(state: object, commands: Handlers, pending: Iterable<Uint8Array>): object {
  const copy = stateCodec.decode(stateCodec.encode(state));
  for (const command of pending) {
    try {
      run(commands, copy, decodeCall(command));
    } catch {
      // apply() reports the outcome.
    }
  }
  return copy;
}

/** Returns a function that runs a request. It first tries a handler's early calls on a copy. */
function createCheckedRunner() {
  const calls = new Map<string, number>();
  let isChecking = true;
  return (handlers: Handlers, state: object, request: Uint8Array, mayChange: boolean) => {
    const call = decodeCall(request);
    const [key] = call;
    const count = calls.get(key) ?? 0;
    if (isChecking && count < maxCheckedCalls && Object.hasOwn(handlers, key)) {
      const before = encodeIfSmall(state);
      if (before === null) isChecking = false;
      else checkCall(handlers, before, decodeCall(request), mayChange);
      calls.set(key, count + 1);
    }
    return run(handlers, state, call);
  };
}

function encodeIfSmall(state: object): Uint8Array | null {
  try {
    const bytes = stateCodec.encode(state);
    return bytes.length <= maxCheckedBytes ? bytes : null;
  } catch {
    // An earlier command is at fault, and the next snapshot reports it.
    return null;
  }
}

/** @throws {TypeError} if the call leaves an invalid state, or makes a change that it must not. */
function checkCall(handlers: Handlers, before: Uint8Array, call: Call, mayChange: boolean): void {
  const copy = stateCodec.decode(before);
  let mistake = mayChange ? null : "in a query. Change a copy instead";
  try {
    run(handlers, copy, call);
  } catch (error) {
    if (!isRejection(error)) throw error;
    mistake ??= `and then rejected with "${error.message}". Reject before the first change`;
  }
  const after = stateCodec.encode(copy);
  if (mistake !== null && Buffer.compare(before, after) !== 0)
    throw new TypeError(`${call[0]}() modified the state ${mistake}.`);
}

type Call = [name: string, input: unknown];

function run(handlers: Handlers, state: object, [key, input]: Call): Uint8Array {
  // With a Rejection, an older release would drop a command that a newer one has acknowledged.
  if (!Object.hasOwn(handlers, key))
    throw new Error(`This release has no handler ${JSON.stringify(key.slice(0, 64))}`);
  return callCodec.encode(handlers[key]?.(state as never, input as never));
}

function decodeCall(request: Uint8Array): Call {
  let message = "The request cannot be decoded. Send it with the definition's client().";
  try {
    const call = callCodec.decode(request);
    const [key, input] = Array.isArray(call) ? call : [];
    if (typeof key === "string") return [key, input];
    if (key === null && typeof input === "string") message = input;
  } catch {
    // The decoder's message may differ between versions, and a rejection must not.
  }
  throw new Rejection(message);
}
