import { concatBytes, getErrorMessage, readU64, writeU64 } from "@octopii/common";
import { type Codec, cborCodec } from "@octopii/rpc";
import { enableMapSet, enablePatches, freeze, Immer, type PatchListener } from "immer";
import { chainKey, type Screened, screenKey } from "../../types/screened.js";
import { isRejection, Rejection, type Restorable } from "../../types/state-machine.js";
import { withCloneGuard } from "./clone-guard.js";
import {
  addNewFields,
  decodeState,
  type EncodedState,
  encodeState,
  listInitialFields,
  markInitial,
  stateCodec,
  validateState,
} from "./state-codec.js";

type Handlers = Record<string, (state: never, input: never) => unknown>;

/** Encodes results and calls. A call is `[name, input]`, or `[null, message]` for a rejection. */
export const callCodec: Codec<unknown> = cborCodec();

const maxMessageLength = 500;
/** Copying a collection of this size limits a cluster to a few hundred commands a second. */
const largeCollectionItems = 10_000;
const largeCollectionWarning =
  "A command copied a large collection, which slows the cluster; split it into nested maps, or use @octopii/store or a plain StateMachine";
/** Bounds the copies of collections that the leader keeps for commands that it has yet to apply. */
const maxPendingItems = 500_000;

/** The leader logs this byte, which starts no CBOR item, then a u64 position, then the call. */
const positionMark = 0xff;
const headerBytes = 9;

function addPosition(call: Uint8Array, position: number): Uint8Array {
  const header = new Uint8Array(headerBytes).fill(positionMark);
  writeU64(header, 1, position);
  return concatBytes([header, call]);
}

/** Returns how many commands precede `command`; null if no leader has screened it. */
const readPosition = (command: Uint8Array): number | null =>
  command[0] === positionMark && command.length >= headerBytes ? readU64(command, 1) : null;

/** The state after a command, and the command's encoded result. */
interface Step {
  readonly state: object;
  readonly result: Uint8Array;
}

/** The commands that the leader has screened but not applied yet, in order. */
class PendingCommands {
  /** The state after all of them, or null if they change nothing. */
  state: object | null = null;
  #queue: { command: Uint8Array; step: Step | undefined; items: number }[] = [];
  #items = 0;

  get length(): number {
    return this.#queue.length;
  }

  /**
   * Appends `command` and returns it.
   * @param items - The size of the largest collection that `step` has copied.
   */
  push(command: Uint8Array, step?: Step, items = 0): Uint8Array {
    this.state = step?.state ?? this.state;
    // Beyond the limit, the step is not kept, and `apply` runs the command again.
    if (this.#queue.length === 0 || this.#items + items <= maxPendingItems) {
      this.#queue.push({ command, step, items });
      this.#items += items;
    } else this.#queue.push({ command, step: undefined, items: 0 });
    return command;
  }

  /** Returns the step of `command`, if it is the expected one and its step was kept. */
  take(command: Uint8Array): Step | undefined {
    const expected = this.#queue.shift();
    const isExpected = expected !== undefined && Buffer.compare(expected.command, command) === 0;
    if (isExpected && this.#queue.length > 0) this.#items -= expected.items;
    else this.clear();
    return isExpected ? expected.step : undefined;
  }

  clear(): void {
    this.state = null;
    this.#queue = [];
    this.#items = 0;
  }
}

type Snapshot = [state: EncodedState, initialFields: Uint8Array, applied: number];

/**
 * Creates one replica of a `defineStateMachine` definition.
 *
 * The leader screens each command: it runs the command before logging it (see `CommandScreen`).
 * States are immutable, so that leaves the applied state unchanged, and the leader's `apply` reuses
 * the result. The logged command carries its position among all screened commands. If an earlier
 * one is dropped, it would run on a state for which it was never checked. Its position then does
 * not match, and every replica refuses it.
 */
export function createTypedReplica(
  name: string,
  initial: EncodedState,
  commands: Handlers,
  queries: Handlers,
): Restorable & Screened {
  const template = decodeState(initial);
  const runCommand = createCommandRunner(commands, template);
  let state = freeze(markInitial(decodeState(initial)), true);
  const pending = new PendingCommands();
  const valid = new WeakMap<object, number>();
  let hasWarned = false;
  /** The number of screened commands applied, and so the position of the next one. */
  let applied = 0;
  return {
    name,
    [screenKey](command, isIdle, logger) {
      if (isIdle) pending.clear();
      const base = pending.state ?? state;
      const position = applied + pending.length;
      try {
        // Encoding the changes refuses class instances, functions and cycles.
        const next = runCommand(base, command, (changes) => void stateCodec.encode(changes));
        const items = validateState(next.state, valid);
        if (items > largeCollectionItems && !hasWarned) {
          hasWarned = true;
          logger.warn({ stateMachine: name, items }, largeCollectionWarning);
        }
        return pending.push(addPosition(command, position), next, items);
      } catch (error) {
        return pending.push(addPosition(encodeRejection(error), position));
      }
    },
    [chainKey]: {
      isOrphan: (command) => (readPosition(command) ?? applied) !== applied,
      // An operator has skipped this entry. It still counts: the commands after it may have been
      // acknowledged, and would otherwise be refused as orphans.
      skip(command) {
        if (readPosition(command) !== null) applied++;
      },
    },
    apply(command) {
      const isScreened = readPosition(command) !== null;
      if (isScreened) applied++;
      const next = isScreened
        ? (pending.take(command) ?? runCommand(state, command.subarray(headerBytes)))
        : runCommand(state, command);
      state = next.state;
      return next.result;
    },
    query: (request) => callCodec.encode(run(queries, state, decodeCall(request))),
    snapshot() {
      const saved = encodeState(state);
      // The test tools apply commands that no leader has validated.
      validateState(state, valid);
      // Records which fields this release's initial state has. A later release's `restore` can then
      // tell a new field, which it must add, from one that a command has deleted.
      const known = listInitialFields(state, template) ?? {};
      return { chunks: [callCodec.encode([saved, stateCodec.encode(known), applied])] };
    },
    async restore(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      const [saved, known, count] = callCodec.decode(concatBytes(parts)) as Snapshot;
      const restored = decodeState(saved);
      addNewFields(restored, stateCodec.decode(known), decodeState(initial));
      state = freeze(restored, true);
      applied = count;
      pending.clear();
    },
  };
}

/** Returns a function that runs a command on a draft of `base`, which itself never changes. */
function createCommandRunner(commands: Handlers, template: object) {
  enableMapSet();
  enablePatches();
  // The application may have turned freezing off in immer's shared instance.
  const immer = new Immer();
  return (base: object, command: Uint8Array, onChanges?: PatchListener): Step => {
    const call = decodeCall(command);
    let known: object | null = null;
    // The result is part of the draft, so that immer resolves the drafts inside it.
    const root: { state: object; result?: unknown } = { state: base };
    const recipe = (draft: typeof root): void => {
      draft.result = withCloneGuard(() => run(commands, draft.state, call));
      known = listInitialFields(draft.state, template);
    };
    const { state, result } = immer.produce(root, recipe, onChanges);
    // A later release's new fields are added only to objects that are marked as stemming from the
    // initial state. immer copies each object that changes, which loses the mark. This call marks
    // the copies, and adds no field.
    addNewFields(state, known, template);
    return { state, result: callCodec.encode(result) };
  };
}

/** Returns the call that the leader logs in place of a command that threw `error`. */
function encodeRejection(error: unknown): Uint8Array {
  if (isRejection(error)) return callCodec.encode([null, error.message]);
  const reason = getErrorMessage(error).slice(0, maxMessageLength);
  return callCodec.encode([null, `The command failed and changed nothing: ${reason}`]);
}

type Call = [name: string, input: unknown];

function run(handlers: Handlers, state: object, [key, input]: Call): unknown {
  // During a deploy, a newer leader may commit a command that this release lacks. A `Rejection`
  // would make this replica drop an acknowledged write and continue. A plain error halts it
  // instead.
  if (!Object.hasOwn(handlers, key))
    throw new Error(`This release has no handler ${JSON.stringify(key.slice(0, 64))}`);
  const result = handlers[key]?.(state as never, input as never);
  if (!(result instanceof Promise)) return result;
  // The handler continues after its draft has been revoked, so its promise may reject. Ignore that,
  // because an unhandled rejection would end the process.
  result.catch(() => undefined);
  throw new TypeError(`${key}() returned a promise. A handler must be synchronous.`);
}

function decodeCall(request: Uint8Array): Call {
  let message = "The request cannot be decoded. Send it with the definition's client().";
  try {
    const call = callCodec.decode(request);
    const [key, input] = Array.isArray(call) ? call : [];
    if (typeof key === "string") return [key, input];
    if (key === null && typeof input === "string") message = input;
  } catch {
    // A rejection is a result, which must be equal on all replicas. The decoder's message may
    // differ between releases, so use the fixed one.
  }
  throw new Rejection(message);
}
