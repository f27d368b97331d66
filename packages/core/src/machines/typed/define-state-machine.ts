import {
  anObject,
  checkArgument,
  checkOptions,
  isObject,
  rule,
  withMethods,
} from "@octopii/common";
import type { Immutable } from "immer";
import type {
  CallOptions,
  QueryOptions,
  Replicated,
  WatchOptions,
} from "../../types/call-options.js";
import { isStateMachineName, type Restorable } from "../../types/state-machine.js";
import { encodeState, validateState } from "./state-codec.js";
import { callCodec, createTypedReplica } from "./typed-replica.js";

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

/** The input of a query, which is optional if the query needs none, and then the options. */
type WatchArguments<Query> = Query extends (state: never, ...input: infer Input) => unknown
  ? [] extends Input
    ? [input?: Input[0], options?: WatchOptions]
    : [input: Input[0], options?: WatchOptions]
  : never;

/** The result of {@link defineStateMachine}. Nodes and clients can share it. */
export interface StateMachineDefinition<Commands, Queries> {
  /** Creates a replica in the initial state, for `createNode`. Each node needs its own. */
  create(): Restorable;
  /** Returns the commands and queries as methods that call a node, a client or a session. */
  client<Options extends CallOptions>(
    target: Replicated<Options>,
  ): StateCalls<Commands, Options> & StateCalls<Queries, QueryOptions>;
  /**
   * Yields a copy of a query's result on the replica of `node`, and another whenever the result has
   * changed. By default, the first result is linearizable, and waits for a quorum. Later results
   * may lag behind the cluster, but never go backwards. A slow consumer receives only the
   * latest result, and delays no command. The iteration continues across a restore, and ends when
   * the node closes or stops. It rejects with the signal's reason, or with the error of the query.
   * @throws {CoreError} `CLOSED` if the node has not been started.
   */
  watch<Name extends keyof Queries & string>(
    node: { watch(request: Uint8Array, options?: WatchOptions): AsyncIterable<Uint8Array> },
    query: Name,
    ...rest: WatchArguments<Queries[Name]>
  ): AsyncIterableIterator<Queries[Name] extends (...call: never) => infer Result ? Result : never>;
}

const aName = rule("1 to 64 letters, digits and ._-/@: characters", isStateMachineName);
const aState = rule("an object, array, Map or Set", isObject);
/** Async functions and generators have other constructors, such as `AsyncFunction`. */
const aHandler = rule("a synchronous function", (value) => value?.constructor?.name === "Function");

/**
 * Defines an in-memory state machine with typed commands, queries and snapshots.
 *
 * The state, inputs and results are plain data, as `cborCodec` of `@octopii/rpc` defines it, and
 * callers receive copies. The state is frozen. It cannot hold dates or byte arrays, and the keys of
 * its maps and sets are primitives. An object that is stored twice becomes two values. A command
 * copies each collection that it changes, so keep each below 10,000 items. A snapshot encodes the
 * whole state in one event-loop turn.
 * @throws {TypeError} if the definition or its initial state is invalid.
 */
export function defineStateMachine<
  State extends object,
  Commands extends StateHandlers<State>,
  Queries extends StateHandlers<Immutable<State>>,
>(definition: {
  /** See `StateMachine.name`. The client passes it with each call. */
  readonly name: string;
  /** The initial state. A property that a later release adds also appears in a restored state. */
  readonly state: State;
  /**
   * Modify a draft of the state, deterministically. Types are not checked at run time. The leader
   * runs each command before it logs it. If it throws there, it is rejected and changes nothing.
   */
  readonly commands: Commands & StateHandlers<NoInfer<State>>;
  /** Receive the frozen state. */
  readonly queries: Queries & StateHandlers<Immutable<NoInfer<State>>>;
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
  const initial = encodeState(definition.state);
  validateState(definition.state);
  return {
    create: () => createTypedReplica(name, initial, commands, queries),
    client(target: Replicated) {
      const bind = (handlers: object, method: keyof Replicated) =>
        Object.keys(handlers).map((key) => [
          key,
          async (input: unknown, options?: CallOptions) => {
            const request = callCodec.encode([key, input]);
            return callCodec.decode(
              await target[method](request, { ...options, stateMachine: name }),
            );
          },
        ]);
      return Object.fromEntries([...bind(commands, "propose"), ...bind(queries, "query")]);
    },
    watch(node, query, ...[input, options]) {
      checkArgument("watch()", "node", node, withMethods("a node", "watch"));
      const aQuery = rule("the name of a query", (key) => Object.hasOwn(queries, String(key)));
      checkArgument("watch()", "query", query, aQuery);
      const request = callCodec.encode([query, input]);
      return decodeResults(node.watch(request, { ...options, stateMachine: name }));
    },
  };
}

async function* decodeResults<Result>(results: AsyncIterable<Uint8Array>): AsyncGenerator<Result> {
  for await (const result of results) yield callCodec.decode(result) as Result;
}
