import { expect, it } from "vitest";
import { splitState } from "../src/data/split-state.ts";

const declared = new Map([["shop", new Map([["rows", new Map()]])]]);
const collections = {
  Map: (items: string[]) => new Map(items.entries()),
  Set: (items: string[]) => new Set(items),
  array: (items: string[]) => items,
  object: (items: string[]) => Object.fromEntries(items.entries()),
};

it.for(Object.entries(collections))(
  "gives a line to each row of a %s, at any size",
  ([, create]) => {
    for (const length of [0, 1, 1_000]) {
      const items = Array.from({ length }, (_, at) => `item ${at}`);
      const rows = create(items);
      const listValues = (...args: Parameters<typeof splitState>) =>
        Array.from(splitState(...args), ({ value }) => value);
      expect(listValues(rows, new Map())).toEqual([create([]), ...items]);
      expect(listValues({ shop: { rows } }, declared)).toEqual([{}, {}, create([]), ...items]);
    }
  },
);

it("keeps a row on one line, except for the rows of its Maps", () => {
  const row = { tags: new Set(["a"]), address: { lines: ["b"] }, ["__proto__"]: 1 };
  const state = { acme: { ...row, years: [new Map([[7, row]])] } };
  expect([...splitState(state, new Map())]).toEqual([
    { path: [], value: {} },
    { path: ["acme"], value: { ...row, years: [new Map()] } },
    { path: ["acme", "years", 0, 7], value: row },
  ]);
});
