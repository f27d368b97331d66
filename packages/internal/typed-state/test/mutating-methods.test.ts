import { isDeepStrictEqual } from "node:util";
import { describe, expect, it } from "vitest";
import { cloneState, readState } from "../src/index.ts";
import { store } from "./support/states.ts";

function expectRefusal<Value>(value: Value, query: (view: Value) => unknown): void {
  const read = (view: object): unknown => query((view as { value: Value }).value);
  expect(() => readState(store({ value }), read)).toThrow("is read-only");
}

describe("a query's date", () => {
  const setters = Object.getOwnPropertyNames(Date.prototype).filter((name) => /^set/.test(name));

  it.each(setters)("refuses %s(), even with the value that it has", (name) => {
    const call = (date: Date, method: string, ...values: unknown[]): unknown =>
      Reflect.apply(Reflect.get(date, method), date, values);
    expectRefusal(new Date(0), (date) => call(date, name, call(date, name.replace("set", "get"))));
  });

  it("equals a plain date, and its copies are writable", () => {
    readState(store({ at: new Date(5) }), (view) => {
      const { at } = view as { at: Date };
      expect(isDeepStrictEqual(at, new Date(5))).toBe(true);
      expect(at).toStrictEqual(new Date(5));
      const byConstructor = new (at.constructor as DateConstructor)(at);
      for (const copy of [byConstructor, structuredClone(at), cloneState(at)])
        expect(copy.setTime(6)).toBe(6);
    });
  });
});

describe.each([0, 1, 2, 100])("a query on %i items", (length) => {
  const call = (name: string) => (view: object) => Reflect.get(view, name).call(view);

  it.each(["copyWithin", "fill", "pop", "push", "reverse", "shift", "sort", "splice", "unshift"])(
    "cannot call %s() of an array",
    (name) => {
      // A long text makes even a short array a tree, which has another kind of view.
      for (const item of [0, "x".repeat(3_000)])
        expectRefusal(Array(length).fill(item), call(name));
    },
  );

  it.each(["copyWithin", "fill", "reverse", "set", "sort"])("cannot call %s() of bytes", (name) => {
    expectRefusal(Buffer.alloc(length), call(name));
  });

  it("cannot delete an index, even a missing one", () => {
    expectRefusal(Array(length).fill(0), (items) => Reflect.deleteProperty(items, 50_000));
  });

  it("cannot upsert or delete a key, whether or not it exists", () => {
    const map = new Map(Array(length).fill(0).entries());
    expectRefusal(map, (view) => view.getOrInsert(0, 0));
    expectRefusal(map, (view) => view.getOrInsertComputed(0, () => 0));
    expectRefusal(map, (view) => view.delete(0));
    expectRefusal(map, (view) => view.clear());
  });
});
