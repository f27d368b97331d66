import { describe, expect, it } from "vitest";
import { findDraft } from "../src/drafts/scope.js";
import { applyDelta } from "../src/index.js";
import { unchanged } from "../src/state/delta.js";
import { describeExactly, separate } from "./support/random-handler.js";
import { openQuery, record, store } from "./support/states.js";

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

  it.each<[string, number, Command]>([
    ["edits a nested object", 0, (_, row) => row.inner.count++],
    ["sets a nested date", 0, (_, row) => row.inner.at.setTime(1)],
    ["edits a removed row", 0, ({ rows }, row) => [rows.shift(), row.inner.count++]],
    ["moves a row", 0, ({ rows, kept }) => kept.push(rows.shift())],
    ["keeps a part of a removed row", 0, ({ rows, kept }) => kept.push(rows.shift()?.inner)],
    ["aliases a row", 1, ({ kept }, row) => kept.push(row)],
    ["aliases a nested object", 1, ({ kept }, row) => kept.push(row.inner)],
    ["edits an alias", 1, ({ kept }, row) => [kept.push(row), row.inner.count++]],
    ["moves a row before its part", 1, ({ rows, kept }, row) => kept.push(rows.shift(), row.inner)],
    ["moves a row after its part", 1, ({ rows, kept }, row) => kept.push(row.inner, rows.shift())],
  ])("shares no object if a command %s, and logs %i copies", (_, copies, command) => {
    const model = create();
    const stored = store(model);
    const run = (state: State) => command(state, scan(state)[0] as Row);
    run(model);
    const delta = record(stored, run);
    const after = openQuery(applyDelta(stored, delta) as object);
    expect(describeExactly(after)).toBe(describeExactly(separate(model)));
    expect(JSON.stringify(delta).match(/payload/g) ?? []).toHaveLength(copies);
  });
});
