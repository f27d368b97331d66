import { describe, expect, it } from "vitest";
import { readState } from "../src/index.ts";
import { store } from "./support/states.ts";

function expectRefusal<Value>(value: Value, query: (view: Value) => unknown): void {
  const read = (view: object): unknown => query((view as { value: Value }).value);
  expect(() => readState(store({ value }), read)).toThrow("is read-only");
}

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

  it("changes only its own copy of bytes", () => {
    const stored = store({ bytes: Buffer.alloc(length) });
    const read = (query: (bytes: Buffer) => unknown) =>
      readState(stored, (view) => query((view as { bytes: Buffer }).bytes));
    expect(read((bytes) => bytes.fill(1).reverse())).toEqual(Buffer.alloc(length, 1));
    expect(read((bytes) => bytes)).toEqual(Buffer.alloc(length));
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
