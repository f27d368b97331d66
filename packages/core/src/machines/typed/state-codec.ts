import { types } from "node:util";
import { getErrorMessage } from "@octopii/common";
import { type Codec, cborCodec } from "@octopii/rpc";

/** The state has no size limit, and may nest the deepest input of a command. */
const codec = cborCodec<object>({ maxDepth: 512, maxItems: Number.MAX_SAFE_INTEGER });

/** Encodes a typed state. `encode` throws a `TypeError` if the copy would behave differently. */
export const stateCodec: Codec<object> = {
  decode: (bytes) => codec.decode(bytes),
  encode(state) {
    try {
      const bytes = codec.encode(state);
      expectTree(state, ["state"], new Set());
      return bytes;
    } catch (cause) {
      const message = `The state would not survive a snapshot: ${getErrorMessage(cause)}`;
      throw new TypeError(message, { cause });
    }
  },
};

/** Rejects the objects that the codec accepts but does not preserve. */
function expectTree(value: unknown, path: unknown[], seen: Set<object>): void {
  if (typeof value !== "object" || value === null) return;
  const fail = (problem: string): never => {
    throw new TypeError(`${path.join(".")} ${problem}.`);
  };
  const visit = (child: unknown, key: unknown): void => {
    path.push(key);
    expectTree(key, path, seen);
    // A set passes each item as its own key.
    if (!types.isSet(value)) expectTree(child, path, seen);
    path.pop();
  };
  if (seen.has(value)) fail("is also stored elsewhere in the state. Store a copy or an ID");
  seen.add(value);
  if (Object.getPrototypeOf(value) === null) fail("has no prototype. Use a Map");
  if (ArrayBuffer.isView(value)) return;
  if (Array.isArray(value) && Object.keys(value).length !== value.length)
    fail("is an array with holes or named properties. Use a Map");
  if (Symbol.iterator in value) (value as Map<unknown, unknown>).forEach(visit);
  else
    for (const key of Reflect.ownKeys(value)) {
      const property = Object.getOwnPropertyDescriptor(value, key);
      if (typeof key === "symbol" || !property?.enumerable || !("value" in property))
        fail(`has the getter or hidden property ${String(key)}. Use a plain property`);
      visit(property?.value, key);
    }
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  value !== null && value !== undefined && Object.getPrototypeOf(value) === Object.prototype;

/** The objects of a state that stem from the initial state, and not from a command. */
const initialObjects = new WeakSet<object>();

/**
 * Adds the properties that the initial state has gained since a snapshot, as a replica that replays
 * the whole log has them too. A property that a command has deleted or replaced stays as it is.
 * @param known - The result of {@link listInitialFields} at the snapshot.
 */
export function addNewFields(state: unknown, known: unknown, initial: unknown): void {
  if (!isRecord(state) || !isRecord(known) || !isRecord(initial)) return;
  initialObjects.add(state);
  for (const [key, value] of Object.entries(initial)) {
    if (Object.hasOwn(state, key)) addNewFields(state[key], known[key], value);
    else if (!Object.hasOwn(known, key)) state[key] = markInitial(value);
  }
}

/** Records that `value` and its plain objects stem from the initial state, and returns it. */
export function markInitial<T>(value: T): T {
  if (!isRecord(value)) return value;
  initialObjects.add(value);
  for (const child of Object.values(value)) markInitial(child);
  return value;
}

/** Returns the keys of `initial` as a tree, which ends where a command has replaced an object. */
export function listInitialFields(state: unknown, initial: unknown): object | null {
  if (!isRecord(state) || !isRecord(initial) || !initialObjects.has(state)) return null;
  return Object.fromEntries(
    Object.entries(initial).map(([key, value]) => [key, listInitialFields(state[key], value)]),
  );
}
