import { anObject, checkArgument, checkOptions, concatBytes, rule } from "@octopii/common";
import { cborCodec } from "@octopii/rpc";
import type { CallOptions, QueryOptions, Replicated } from "../../types/call-options.js";
import { isStateMachineName, Rejection, type Restorable } from "../../types/state-machine.js";
import { stateCodec } from "./state-codec.js";

/** Synchronous functions by name. Each takes the state and at most one input. */
export type StateHandlers<State> = Record<string, (state: State, input: never) => unknown>;

/** One method for each handler. It takes the handler's input, then the options of the call. */
export type StateCalls<Handlers, Options> = {
  readonly [Name in keyof Handlers]: Handlers[Name] extends (
    state: never,
    ...input: infer Input
  ) => infer Result
    ? [] extends Input
      ? (input?: Input[0], options?: Options) => Promise<Result>
      : (input: Input[0], options?: Options) => Promise<Result>
    : never;
};

/** The result of {@link defineStateMachine}. Nodes and clients can share it. */
export interface StateMachineDefinition<Commands, Queries> {
  /** Creates a replica in the initial state, for `createNode`. Each node needs its own. */
  create(): Restorable;
  /** Returns the commands and queries as methods that call a node, a client or a session. */
  client<Options extends CallOptions>(
    target: Replicated<Options>,
  ): StateCalls<Commands, Options> & StateCalls<Queries, QueryOptions>;
}

/**
 * A new cluster encodes its state after each command, up to this index and size. A state that
 * cannot be encoded then shows in development, long before the first snapshot.
 */
const maxCheckedIndex = 100;
const maxCheckedBytes = 64 * 1024;

const codec = cborCodec<unknown>();
const aName = rule("1 to 64 letters, digits and ._-/@: characters", isStateMachineName);
const aState = rule("an object, array, Map or Set", (value) => Object(value) === value);
const aHandler = rule("a synchronous function", (value) => value?.constructor?.name === "Function");

/**
 * Defines an in-memory state machine with typed commands, queries and snapshots.
 *
 * The state, inputs and results are plain data, as `cborCodec` of `@octopii/rpc` defines it, and
 * callers receive copies. The state must not hold one object in two places. A command that breaks
 * these rules halts a new cluster; after the first 100 entries, snapshots fail instead. A snapshot
 * encodes the whole state in one event-loop turn.
 * @throws {TypeError} if the definition or its initial state is invalid.
 */
export function defineStateMachine<
  State extends object,
  Commands extends StateHandlers<State>,
  Queries extends StateHandlers<Readonly<State>>,
>(definition: {
  /** See `StateMachine.name`. The client passes it with each call. */
  readonly name: string;
  /** The initial state. Each replica gets a copy. */
  readonly state: State;
  /**
   * Modify the state in place, deterministically. Types are not checked at run time, so validate
   * the input and throw a `Rejection` before the first change. Any other error halts the replica.
   */
  readonly commands: Commands & StateHandlers<NoInfer<State>>;
  /** Must not modify the state. */
  readonly queries: Queries & StateHandlers<Readonly<NoInfer<State>>>;
}): StateMachineDefinition<Commands, Queries> {
  const caller = "defineStateMachine()";
  const rules = { name: aName, state: aState, commands: anObject, queries: anObject };
  checkOptions(caller, definition, rules, "definition");
  for (const [key, required] of Object.entries(rules))
    checkArgument(caller, key, definition[key as keyof typeof rules], required);
  const { name, commands, queries } = definition;
  // `await` would mistake a client with a `then` method for a promise.
  const taken = new Set(["then"]);
  for (const [key, handler] of [...Object.entries(commands), ...Object.entries(queries)]) {
    checkArgument(caller, key, handler, aHandler);
    if (taken.has(key)) throw new TypeError(`${caller}: the name "${key}" is taken. Rename it.`);
    taken.add(key);
  }
  const initial = stateCodec.encode(definition.state);
  return {
    create: () => createReplica(name, initial, commands, queries),
    client(target: Replicated) {
      const bind = (handlers: object, method: keyof Replicated) =>
        Object.keys(handlers).map((key) => [
          key,
          async (input: unknown, options?: CallOptions) => {
            const request = codec.encode([key, input]);
            return codec.decode(await target[method](request, { ...options, stateMachine: name }));
          },
        ]);
      return Object.fromEntries([...bind(commands, "propose"), ...bind(queries, "query")]);
    },
  };
}

function createReplica(
  name: string,
  initial: Uint8Array,
  commands: StateHandlers<never>,
  queries: StateHandlers<never>,
): Restorable {
  let state = stateCodec.decode(initial);
  let checkedBytes = initial.length;
  const run = (handlers: StateHandlers<never>, kind: string, request: Uint8Array): Uint8Array => {
    const [key, input] = decodeCall(request);
    if (!Object.hasOwn(handlers, key))
      throw new Rejection(`"${name}" has no ${kind} ${JSON.stringify(key.slice(0, 64))}.`);
    return codec.encode(handlers[key]?.(state as never, input as never));
  };
  return {
    name,
    apply(command, { index }) {
      const result = run(commands, "command", command);
      if (index <= maxCheckedIndex && checkedBytes <= maxCheckedBytes)
        checkedBytes = stateCodec.encode(state).length;
      return result;
    },
    query: (request) => run(queries, "query", request),
    snapshot: () => ({ chunks: [stateCodec.encode(state)] }),
    async restore(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      state = stateCodec.decode(concatBytes(parts));
    },
  };
}

function decodeCall(request: Uint8Array): [name: string, input: unknown] {
  try {
    const call = codec.decode(request);
    if (Array.isArray(call) && typeof call[0] === "string") return [call[0], call[1]];
  } catch {
    // The decoder's message may differ between versions, and a rejection must not.
  }
  throw new Rejection("The request cannot be decoded. Send it with the definition's client().");
}
