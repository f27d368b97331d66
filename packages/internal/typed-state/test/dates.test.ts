import { runInNewContext } from "node:vm";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { applyDelta, cloneState, hashState, readState } from "../src/index.ts";
import { unchanged } from "../src/state/delta.ts";
import { openQuery, record, store } from "./support/states.ts";

type State = { at: Date; dates: Date[] };
const setters = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set"));

describe.each([2, 100])("with %i dates", (length) => {
  const create = (): State => ({
    at: new Date(5),
    dates: Array.from({ length }, (_, time) => new Date(time)),
  });

  it("records each setter in a command, and gives a query its own copy", () => {
    const stored = store(create());
    for (const name of setters) {
      const set = ({ at }: State) => Reflect.get(at, name).call(at, 7);
      const model = create();
      set(model);
      expect(cloneState(applyDelta(stored, record(stored, set)))).toStrictEqual(model);
      expect(readState(stored, (state) => set(state as State))).toBe(model.at.getTime());
      expect(readState(stored, (state) => (state as State).at.getTime())).toBe(5);
    }
    expect(cloneState(stored)).toStrictEqual(create());
  });

  it("logs nothing for the dates that a command only reads", () => {
    expect(record(store(create()), JSON.stringify)).toEqual(unchanged);
  });

  it("keeps its time when the date of a finished query changes", () => {
    const stored = store(create());
    readState(stored, (state) => (state as State).at).setTime(9);
    expect(JSON.stringify(openQuery(stored))).toBe(JSON.stringify(create()));
    expect(hashState(stored)).toBe(hashState(store(create())));
    record(stored, ({ at }: State) => expect(at).toStrictEqual(new Date(5)));
  });
});

it.each<[string, (state: Partial<State>) => unknown]>([
  ["deletes", (state) => delete state.at],
  ["replaces", (state) => Object.assign(state, { at: new Date(5) })],
  ["clones", (state) => Object.assign(state, { copy: cloneState(state) })],
])("matches plain data if a command changes a date and then %s it", (_, finish) => {
  const model: State = { at: new Date(5), dates: [] };
  const stored = store(model);
  const command = (state: State) => [state.at.setTime(6), finish(state)];
  command(model);
  expect(cloneState(applyDelta(stored, record(stored, command)))).toStrictEqual(model);
});

it("copies the dates that it stores and that it clones", () => {
  const at = new Date(5);
  const stored = store({ at });
  at.setTime(6);
  cloneState(openQuery<State>(stored)).at.setTime(7);
  expect(stored).toEqual({ at: new Date(5) });
});

it("hashes a date by its millisecond, and unlike a number", () => {
  const hashes = [new Date(1), new Date(2), 1].map((at) => hashState(store({ at })));
  expect(new Set(hashes).size).toBe(3);
});

it("accepts the dates of fake timers and of another realm", () => {
  const expected = [new Date(5), new Date(6)];
  vi.useFakeTimers({ now: 5, toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  expect(cloneState(store([new Date(), runInNewContext("new Date(6)")]))).toStrictEqual(expected);
});

it("refuses a date as the whole state", () => {
  expect(() => store(new Date(0))).toThrow("Put it in an object");
});
