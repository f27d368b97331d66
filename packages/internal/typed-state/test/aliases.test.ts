import { describe, expect, it } from "vitest";
import { findDraft } from "../src/drafts/scope.ts";
import { applyDelta, DeltaTooLargeError, recordChanges } from "../src/index.ts";
import { unchanged } from "../src/state/delta.ts";
import { assertUnshared } from "./support/compare-with-plain.ts";
import { describeExactly, separate } from "./support/random-handler.ts";
import { openQuery, record, store } from "./support/states.ts";

type Row = { inner: { text: string; count: number; at: Date } };
type State = { rows: Row[]; kept: unknown[] };
/** `row` is the first row, from a scan. */
type Command = (state: State, row: Row) => unknown;

describe.each([2, 100])("after a scan of %i rows", (length) => {
  const create = (): State => ({
    rows: Array.from({ length }, (_, count) => ({
      inner: { text: "payload", count, at: new Date(0) },
    })),
    kept: [],
  });
  const scan = ({ rows }: State) => rows.filter(({ inner }) => inner.at.getTime() === 0);

  it("leaves nothing for the delta to visit", () => {
    const delta = record(store(create()), (state: State) => {
      expect(scan(state)[1]).toBe(state.rows[1]);
      expect(findDraft(state)?.touched).toBeNull();
    });
    expect(delta).toEqual(unchanged);
  });

  const run = (command: Command) => (state: State) => command(state, scan(state)[0] as Row);

  it.each<[string, Command]>([
    ["edits a nested object", (_, row) => row.inner.count++],
    ["sets a nested date", (_, row) => row.inner.at.setTime(1)],
    ["edits a removed row", ({ rows }, row) => [rows.shift(), row.inner.count++]],
    ["moves a row", ({ rows, kept }) => kept.push(rows.shift())],
    ["keeps a part of a removed row", ({ rows, kept }) => kept.push(rows.shift()?.inner)],
    ["shares a row for a moment", ({ rows, kept }, row) => [kept.push(row), rows.shift()]],
    ["shares a date", ({ kept }, row) => kept.push(row.inner.at)],
    ["shares a frozen object", ({ kept }) => kept.push(...Array(2).fill(Object.freeze({ a: 1 })))],
  ])("logs no copy if a command %s", (_, command) => {
    const model = create();
    const stored = store(model);
    run(command)(model);
    const delta = record(stored, run(command));
    const after = openQuery(applyDelta(stored, delta) as object);
    expect(describeExactly(after)).toBe(describeExactly(separate(model)));
    expect(JSON.stringify(delta)).not.toContain("payload");
  });

  const twice =
    (value: object): Command =>
    ({ kept }) =>
      kept.push(value, value);

  it.each<[string, Command]>([
    ["a part of a row", ({ kept }, row) => kept.push(row.inner)],
    ["a part of a changed row", ({ kept }, row) => [kept.push(row.inner), row.inner.count++]],
    ["a spread row", ({ kept }, row) => kept.push({ ...row })],
    ["a row inside a new one", ({ kept }, row) => [kept.push({ row }), row.inner.at.setTime(1)]],
    ["a moved row, and its part", ({ rows, kept }, row) => kept.push(rows.shift(), row.inner)],
    ["a part, and its moved row", ({ rows, kept }, row) => kept.push(row.inner, rows.shift())],
    ["a row twice in its array", ({ rows }, row) => rows.unshift(row)],
    ["a whole array in its neighbor", (state) => Object.assign(state, { kept: state.rows })],
    ["a new object twice", twice({})],
    ["a frozen Set twice", twice(Object.freeze(new Set()))],
    ["a partly frozen object twice", twice(Object.freeze({ tags: [] }))],
  ])("copies %s", (_, command) => {
    const model = create();
    const stored = store(model);
    run(command)(model);
    const after = applyDelta(stored, record(stored, run(command))) as object;
    assertUnshared(after, new Set());
    expect(describeExactly(openQuery(after))).toBe(describeExactly(separate(model)));
  });

  it.each<[string, string, Command]>([
    ["kept.0", "rows.0", ({ kept }, row) => kept.push(row)],
    ["rows.0", "kept.0", ({ kept }, row) => [kept.push(row), row.inner.count++]],
    ["kept.0", "rows.1", ({ rows, kept }, row) => [rows.unshift(0 as never), kept.push(row)]],
    ["kept.1", "rows.0", ({ kept }, row) => kept.push({ row }, row)],
    ["kept", "rows.0", (state, row) => Object.assign(state, { kept: row })],
  ])("refuses one object at %s and %s", (place, other, command) => {
    const message = `state.${place} is the same object as state.${other}, `;
    expect(() => record(store(create()), run(command))).toThrow(message);
  });

  it("refuses a constant in neighbors even after a command has stored it once", () => {
    const share = (constant: object) => (state: State) =>
      Object.assign(state, { rows: [constant], kept: [constant] });
    const constant = { count: 0 };
    record(store(create()), ({ kept }: State) => kept.push(constant));
    expect(() => record(store(create()), share(constant))).toThrow("cloneState()");
    expect(() => record(store(create()), share(Object.freeze({ count: 0 })))).not.toThrow();
  });
});

it("gives each copy its own date, also on the leader, which decodes no delta", () => {
  const rows = openQuery<{ at: Date }[]>(store(Array(4).fill({ at: new Date(0) })));
  expect(new Set(rows.map(({ at }) => at)).size).toBe(4);
});

it("applies the same rule to an initial state", () => {
  assertUnshared(store({ board: Array(2).fill([]) }), new Set());
  const ada = { isBlocked: false };
  expect(() => store({ users: { ada }, admins: [ada] })).toThrow(
    "state.admins.0 is the same object as state.users.ada",
  );
});

it("treats a plain object as a collection only if the initial state declares it", () => {
  const share = (state: object): object => {
    const ada = {};
    return Object.assign(state, { users: { ada }, current: ada });
  };
  expect(() => record(store({ users: {} }), share)).toThrow("is the same object");
  expect(() => record(store({ users: null }), share)).not.toThrow();
});

it("does not take the keys of a table for neighbors", () => {
  const send = ({ inboxes }: { inboxes: object }): object => {
    const message = {};
    return Object.assign(inboxes, { ada: [message], bob: [message] });
  };
  expect(() => record(store({ inboxes: {} }), send)).not.toThrow();
  expect(() => record(store({ inboxes: { ada: [] } }), send)).toThrow("is the same object");
});

it.each<[string, (state: { rows: object }) => object]>([
  ["a new object", () => ({ text: "x" })],
  ["a stored one", ({ rows }) => rows],
])("counts 2^60 copies of %s toward the limit without making them", (_, pick) => {
  const edit = (view: object): object => {
    let shared = pick(view as never);
    for (let level = 0; level < 60; level++) shared = [shared, shared];
    return Object.assign(view, { shared });
  };
  expect(() => recordChanges(store({ rows: [{}] }), 2 ** 50, edit)).toThrow(DeltaTooLargeError);
});
