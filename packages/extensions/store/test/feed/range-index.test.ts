import * as fc from "fast-check";
import { expect, it } from "vitest";
import { RangeIndex } from "../../src/features/feed/range-index.ts";

const aKey = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 3 });
const aStep = fc
  .record({ from: aKey, to: fc.option(aKey, { freq: 3 }), key: aKey, removal: fc.nat(80) })
  .map((step) => ({ ...step, to: step.to ?? `${step.from}\0` }));

it("finds the same ranges as a list, while ranges are added and removed", async () => {
  await fc.assert(
    fc.property(fc.array(aStep, { maxLength: 60, size: "max" }), (steps) => {
      const index = new RangeIndex<number>();
      const list: { id: number; from: string; to: string; remove: () => void }[] = [];
      for (const [id, { from, to, key, removal }] of steps.entries()) {
        list.push({ id, from, to, remove: index.add(from, to, id) });
        list.splice(removal, 1)[0]?.remove();
        const expected = list.filter((range) => range.from <= key && key < range.to);
        expect(index.find(key).sort((a, b) => a - b)).toEqual(expected.map((range) => range.id));
      }
      for (const { remove } of list) remove();
      expect(index.isEmpty).toBe(true);
    }),
  );
});

it("stays shallow when ranges are added in order", () => {
  const index = new RangeIndex<number>();
  // A tree as deep as this would overflow the stack.
  for (let id = 100_000; id < 150_000; id++) index.add(`${id}`, `${id}~`, id);
  expect(index.find("123456/a")).toEqual([123_456]);
});
