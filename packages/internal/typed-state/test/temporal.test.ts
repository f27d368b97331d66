import { TemporalText } from "@octopii/common";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { describe, expect, it } from "vitest";
import { applyDelta, cloneState, hashState, readState, recordChanges } from "../src/index.ts";
import { unchanged } from "../src/state/delta.ts";
import { store } from "./support/states.ts";

/** Unlike that of the other tests, it does not serialize the delta, which V8 cannot do here. */
function record<State>(stored: object, command: (state: State) => unknown): unknown {
  const edit = (view: object): object => {
    command(view as State);
    return view;
  };
  return recordChanges(stored, Number.POSITIVE_INFINITY, edit, stored);
}

type State = { at: object; list: object[]; map: Map<unknown, unknown>; set: Set<unknown> };

describe.each(Object.entries(temporalValues))("a %s", (type, value) => {
  const other: object = Reflect.get(otherTemporalValues, type);
  const create = (at: object, length: number): State => ({
    at,
    list: Array.from({ length }, () => value),
    map: new Map(Array.from({ length }, (_, key) => [key, { value }])),
    set: new Set(),
  });

  it.each([2, 100])("is read, replaced and hashed among %i others", (length) => {
    const stored = store(create(value, length));
    const read = readState(stored, spellOut);
    expect(read).toEqual(spellOut(create(value, length)));
    expect(record(stored, (state: State) => void spellOut(state))).toEqual(unchanged);
    const assign = (at: object) => record(stored, (state: State) => Object.assign(state, { at }));
    expect(assign(value)).toEqual(unchanged);
    const changed = applyDelta(stored, assign(other));
    expect(spellOut(cloneState(changed))).toEqual(spellOut(create(other, length)));
    expect(hashState(changed)).toBe(hashState(store(create(other, length))));
    expect(hashState(changed)).not.toBe(hashState(stored));
  });

  it("is refused as a key and as an item of a Set", () => {
    const stored = store(create(value, 0));
    for (const add of [({ map }: State) => map.set(value, 1), ({ set }: State) => set.add(value)])
      expect(() => record(stored, (state: State) => void add(state))).toThrow("Use an ID");
  });
});

it("refuses an added property, a subclass and raw JSON", () => {
  const stored = store({ at: temporalValues.Instant });
  const annotate = (state: object) => void Object.assign(Reflect.get(state, "at"), { note: 1 });
  expect(() => record(stored, annotate)).toThrow(TypeError);
  expect(() => readState(stored, annotate)).toThrow(TypeError);
  class Birthday extends Temporal.PlainDate {}
  const annotated = Object.assign(new Temporal.Instant(0n), { note: 1 });
  expect(() => store({ at: annotated })).toThrow("state.at is a Temporal value with named");
  expect(() => store({ at: new Birthday(2000, 1, 1) })).toThrow("an instance of Birthday");
  expect(() => store({ at: Reflect.get(JSON, "rawJSON")("1") })).toThrow("JSON.rawJSON()");
});

it("parses a value only for the handler that reads it", () => {
  type Row = { at: object; count: number };
  const at = new TemporalText("ZonedDateTime", "2031-05-17T09:30:00+05:00[Mars/Olympus]");
  const stored = store({ at, count: 0 });
  const next = applyDelta(
    stored,
    record(stored, (row: Row) => void row.count++),
  ) as object;
  expect(hashState(next)).toBe(hashState(store({ at, count: 1 })));
  expect(() => readState(next, (row) => (row as Row).at)).toThrow("Mars/Olympus");
});
