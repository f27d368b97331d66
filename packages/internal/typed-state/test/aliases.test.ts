import { describe, expect, it } from "vitest";
import { findDraft } from "../src/drafts/scope.ts";
import { applyDelta } from "../src/index.ts";
import { unchanged } from "../src/state/delta.ts";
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

  it.each<[string, string, Command]>([
    ["kept.0", "rows.0", ({ kept }, row) => kept.push(row)],
    ["kept.0", "rows.0.inner", ({ kept }, row) => kept.push(row.inner)],
    ["rows.0", "kept.0", ({ kept }, row) => [kept.push(row), row.inner.count++]],
    ["kept.0.inner", "rows.0.inner", ({ kept }, row) => kept.push({ ...row })],
    ["kept.1", "kept.0.inner", ({ rows, kept }, row) => kept.push(rows.shift(), row.inner)],
    ["kept.1.inner", "kept.0", ({ rows, kept }, row) => kept.push(row.inner, rows.shift())],
    ["kept.0", "rows.1", ({ rows, kept }, row) => [rows.unshift(0 as never), kept.push(row)]],
    ["kept.1", "kept.0", twice({})],
    ["kept.1", "kept.0", twice(Object.seal({ a: 1 }))],
    ["kept.1", "kept.0", twice(Object.freeze(new Set()))],
    ["kept.1.tags", "kept.0.tags", twice(Object.freeze({ tags: [] }))],
  ])("refuses one object at %s and %s, each time", (place, other, command) => {
    const message = `state.${place} is the same object as state.${other}, `;
    for (let attempt = 0; attempt < 2; attempt++)
      expect(() => record(store(create()), run(command))).toThrow(message);
  });

  it("refuses a shared constant even after a command has stored it once", () => {
    const constant = { count: 0 };
    record(store(create()), ({ kept }: State) => kept.push(constant));
    expect(() => record(store(create()), run(twice(constant)))).toThrow("cloneState()");
  });
});

it("refuses an initial state that has an object in two places", () => {
  expect(() => store({ board: Array(2).fill([]) })).toThrow("state.board.1 is the same object");
});
