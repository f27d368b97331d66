import { types } from "node:util";
import { type Codec, cborCodec } from "@octopii/rpc";

/** The state has no size limit, and may nest the deepest input of a command. */
export const stateCodec: Codec<object> = cborCodec({
  maxDepth: 512,
  maxItems: Number.MAX_SAFE_INTEGER,
});

/** A map, a set or an object can take two of the codec's levels. */
const maxLevels = 250;

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

/** A state, and the paths of its objects that have no prototype. */
export type EncodedState = readonly [data: Uint8Array, barePaths: Uint8Array];

/**
 * The result of `Object.groupBy` has no prototype, but CBOR decodes every object with one. A key
 * such as `constructor` would then exist only on the replicas that have restored a snapshot. The
 * encoding therefore lists these objects, and {@link decodeState} removes their prototypes again.
 */
export function encodeState(state: object): EncodedState {
  // Encode first, because that refuses cycles.
  const data = stateCodec.encode(state);
  const barePaths: unknown[][] = [];
  const path: unknown[] = [];
  const visit = (value: object): void => {
    if (Object.getPrototypeOf(value) === null) barePaths.push([...path]);
    if (types.isMap(value) || Array.isArray(value)) value.forEach(visitChild);
    else if (isRecord(value)) for (const key of Object.keys(value)) visitChild(value[key], key);
  };
  const visitChild = (child: unknown, key: unknown): void => {
    if (!isObject(child)) return;
    path.push(key);
    visit(child);
    path.pop();
  };
  visit(state);
  return [data, stateCodec.encode(barePaths)];
}

export function decodeState([data, barePaths]: EncodedState): object {
  const state = stateCodec.decode(data);
  const getChild = (parent: object, key: PropertyKey): object =>
    (types.isMap(parent) ? parent.get(key) : Reflect.get(parent, key)) as object;
  for (const path of stateCodec.decode(barePaths) as PropertyKey[][])
    Object.setPrototypeOf(path.reduce(getChild, state), null);
  return state;
}

/**
 * Returns a deep copy of any part of the state of `defineStateMachine`. Use it in a command, where
 * `structuredClone` throws because the state is a draft. Changes to the copy and to the original
 * do not affect each other.
 */
export function cloneState<Value>(value: Value): Value {
  if (!isObject(value)) return value;
  const cloneEntry = <Key>([key, child]: [Key, unknown]) => [key, cloneState(child)] as const;
  if (types.isMap(value)) return new Map(Array.from(value, cloneEntry)) as Value;
  if (types.isSet(value)) return new Set(Array.from(value, cloneState)) as Value;
  if (Array.isArray(value)) return value.map(cloneState) as Value;
  // The value may come from a command's input, which can contain dates and typed arrays.
  if (types.isDate(value) || ArrayBuffer.isView(value)) return structuredClone(value);
  const copy = Object.fromEntries(Object.entries(value).map(cloneEntry));
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
}

/**
 * Rejects the objects that {@link stateCodec} accepts, but that cannot be frozen or would behave
 * differently after a snapshot. Returns the size of the largest collection that it visited.
 * @param valid - Given for a frozen state: the levels of nesting in each object that has passed.
 *   These objects are skipped, and the visited ones added.
 * @throws {TypeError} that names the object's path.
 */
export function validateState(state: object, valid?: WeakMap<object, number>): number {
  const path: unknown[] = [];
  let maxItems = 0;
  const fail = (problem: string): never => {
    throw new TypeError(`${path.join(".")} ${problem}.`);
  };
  /** Returns the levels of nesting in `value`. */
  const visit = (value: unknown, key: unknown): number => {
    if (isObject(key)) fail("has an object as a key or as an item of a Set. Use an ID");
    if (!isObject(value)) return 0;
    // immer takes such a key for no key, and would fail each later command that reads the object.
    if (key === undefined) fail("has an object under the key undefined. Use null or a string");
    const knownLevels = valid?.get(value);
    if (path.length + (knownLevels ?? 1) > maxLevels)
      throw new TypeError(`The state is nested deeper than ${maxLevels} levels. Link by ID.`);
    if (knownLevels !== undefined) return knownLevels;
    path.push(key);
    if (types.isDate(value) || ArrayBuffer.isView(value))
      fail("is a date or a byte array, which cannot be frozen. Store a number or a string");
    if (valid && !Object.isFrozen(value)) fail("is in a partly frozen object. Store a deep copy");
    const isKeyed = types.isMap(value) || types.isSet(value);
    const size = isKeyed ? value.size : Object.keys(value).length;
    maxItems = Math.max(maxItems, size);
    if (Array.isArray(value) && size !== value.length)
      fail("is an array with holes or named properties. Use a Map");
    if (isKeyed && Object.keys(value).length > 0) fail("is a Map or a Set with named properties");
    let levels = 1;
    const visitChild = (child: unknown, name: unknown): void => {
      levels = Math.max(levels, 1 + visit(child, name));
    };
    if (Symbol.iterator in value) (value as Map<unknown, unknown>).forEach(visitChild);
    else
      for (const name of Reflect.ownKeys(value)) {
        const property = Object.getOwnPropertyDescriptor(value, name);
        if (typeof name === "symbol" || !property?.enumerable || !("value" in property))
          fail(`has the getter or hidden property ${String(name)}. Use a plain property`);
        visitChild(property?.value, name);
      }
    valid?.set(value, levels);
    path.pop();
    return levels;
  };
  visit(state, "state");
  return maxItems;
}

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  isObject(value) && (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
