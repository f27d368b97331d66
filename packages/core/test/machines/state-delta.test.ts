import { isObject } from "@octopii/common";
import fc from "fast-check";
import { freeze } from "immer";
import { expect, it } from "vitest";
import { hashState } from "../../src/machines/typed/hash-state.js";
import { runOnDraft } from "../../src/machines/typed/run-handler.js";
import { cloneState, stateCodec, validateState } from "../../src/machines/typed/state-codec.js";
import { applyDeltas, type Delta, findDelta } from "../../src/machines/typed/state-delta.js";

/** Lists what `toEqual` ignores: the order of keys, and a missing prototype. */
function describeExactly(value: unknown): unknown {
  if (!isObject(value)) return value;
  const isKeyed = value instanceof Map || value instanceof Set;
  const entries = isKeyed ? [...value.entries()] : Object.entries(value);
  const kind = Object.getPrototypeOf(value)?.constructor.name;
  return [kind, entries.map(([key, child]) => [key, describeExactly(child)])];
}

/** Applies the encoded changes from `before` to `after` to a follower's state, and compares. */
function replicate(before: object, after: object, follower: object) {
  const bytes = stateCodec.encode([findDelta(before, after)]);
  const [delta] = stateCodec.decode(bytes) as [Delta];
  const state = applyDeltas(follower, [delta]) as object;
  expect(describeExactly(state)).toEqual(describeExactly(after));
  expect(hashState(state)).toBe(hashState(after));
  validateState(state, new WeakMap());
  return { state, delta, bytes: bytes.length };
}

const names = ["a", "b", "", "0", "2", "10", "-1", "01", "4294967294", "4294967295", "toString"];
const primitive = fc.constantFrom<unknown>(
  0,
  1,
  1.5,
  Number.NaN,
  1n,
  "1",
  "\ud800",
  true,
  null,
  undefined,
);
const mapKey = primitive.filter((key) => key !== undefined);

function createValues(keys: string[]): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => {
    const list = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 5 });
    const record = list(fc.tuple(fc.constantFrom(...keys), tie("value"))).map(Object.fromEntries);
    const value = fc.oneof(
      { maxDepth: 3 },
      primitive,
      list(tie("value")),
      record,
      record.map((one) => Object.setPrototypeOf(one, null)),
      list(fc.tuple(mapKey, tie("value"))).map((entries) => new Map(entries)),
      list(primitive).map((items) => new Set(items)),
    );
    return { value };
  }).value;
}

const edit = fc.record({
  path: fc.array(fc.nat(), { maxLength: 3 }),
  action: fc.constantFrom("set", "delete", "move", "rename", "reverse"),
  at: fc.nat(),
  name: fc.constantFrom(...names),
  key: mapKey,
  value: createValues(names),
});
type Edit = typeof edit extends fc.Arbitrary<infer Value> ? Value : never;

function applyEdit(draft: object, change: Edit): void {
  let target = draft;
  for (const step of change.path) {
    const children = (target instanceof Map ? [...target.values()] : Object.values(target)).filter(
      isObject,
    );
    if (!(target instanceof Set)) target = children[step % children.length] ?? target;
  }
  if (Array.isArray(target)) editArray(target, change);
  else editKeys(target, change);
}

function editArray(items: unknown[], { action, at, value }: Edit): void {
  const position = at % (items.length + 1);
  if (action === "set") items.splice(position, at % 2, cloneState(value));
  if (action === "delete") items.splice(position, 1);
  if (action === "move") items.push(...items.splice(position, 1));
  if (action === "rename") items.unshift(...items.splice(position, 2));
  if (action === "reverse") items.reverse();
}

function editKeys(target: object, { action, at, name, key, value }: Edit): void {
  const isKeyed = target instanceof Map || target instanceof Set;
  const entries: [unknown, unknown][] = isKeyed ? [...target.entries()] : Object.entries(target);
  const set = (to: unknown, child: unknown): void => {
    if (target instanceof Set) target.add(to);
    else if (target instanceof Map) target.set(to, child);
    else Reflect.set(target, to as string, child);
  };
  const newKey = isKeyed ? key : name;
  if (action === "set") set(newKey, cloneState(value));
  else
    for (const [old, child] of action === "reverse"
      ? entries.reverse()
      : entries.splice(at % 5, 1)) {
      if (isKeyed) target.delete(old);
      else Reflect.deleteProperty(target, old as string);
      if (action !== "delete") set(action === "rename" ? newKey : old, child);
    }
}

it("gives a follower the leader's state after any commands, with the order of its keys", () => {
  const commands = fc.array(fc.array(edit, { maxLength: 4 }), { maxLength: 6 });
  const property = fc.property(createValues(names), commands, (value, all) => {
    let leader: object = freeze({ value }, true);
    let follower = freeze(cloneState(leader), true);
    const initial = follower;
    const deltas: Delta[] = [];
    for (const edits of all) {
      const { state } = runOnDraft(leader, (draft) => {
        for (const one of edits) applyEdit(draft, one);
      });
      const step = replicate(leader, state, follower);
      follower = step.state;
      leader = state;
      deltas.push(step.delta);
      expect(describeExactly(applyDeltas(initial, deltas))).toEqual(describeExactly(leader));
    }
  });
  fc.assert(property, { numRuns: 1_000 });
});

it("turns any state into any other", () => {
  const state = createValues([...names, "__proto__", "constructor"]).map((value) =>
    freeze([value], true),
  );
  const property = fc.property(state, state, (before, after) => {
    const there = replicate(before, after, before).delta;
    const back = replicate(after, before, after).delta;
    expect(describeExactly(applyDeltas(before, [there, back]))).toEqual(describeExactly(before));
  });
  fc.assert(property, { numRuns: 1_000 });
});

const rows = Array.from({ length: 200 }, (_, id) => ({ id, text: `${id}`.repeat(500) }));
const large = {
  rows,
  byId: Object.fromEntries(rows.map((row) => [2 * row.id, row.text])),
  map: new Map(rows.map((row) => [row.id, row.text])),
};

it.each<[string, (state: typeof large) => unknown]>([
  ["a new integer key", ({ byId }) => Object.assign(byId, { 1: "new" })],
  ["an item that moves", ({ rows }) => rows.unshift(...rows.splice(100, 1))],
  [
    "an item that moves and changes",
    ({ rows }) => {
      rows.splice(0, 2);
      Object.assign(rows[3] as object, { id: -1 });
    },
  ],
  ["a key that moves", ({ map }) => map.delete(0) && map.set(0, "0".repeat(500))],
  [
    "a renamed field",
    (state) => Reflect.deleteProperty(Object.assign(state, { list: state.rows }), "rows"),
  ],
])("logs no unchanged value for %s", (_, command) => {
  const before = freeze(large, true);
  const { state } = runOnDraft(before, (draft) => void command(draft as typeof large));
  expect(hashState(state)).not.toBe(hashState(before));
  expect(replicate(before, state, before).bytes).toBeLessThan(80);
});
