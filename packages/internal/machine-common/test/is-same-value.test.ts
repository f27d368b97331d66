import { parseTemporal, type TemporalText, toTemporalText } from "@octopii/common";
import { otherTemporalValues, temporalValues } from "@octopii/test-helpers/temporal-values";
import { expect, it } from "vitest";
import { isSameValue } from "../src/index.ts";

const places: ((value: unknown) => unknown)[] = [
  (value) => value,
  (value) => ({ a: [1, { value }], at: new Date(1) }),
  (value) => new Set([value]),
  (value) => new Map([[value, 1]]),
  (value) => new Map([[1, value]]),
  (value) => {
    const cycle = { list: [] as unknown[], value };
    cycle.list.push(cycle);
    return cycle;
  },
];

it.for(Object.entries(temporalValues))("compares a %s by its content", ([type, value]) => {
  const copy = parseTemporal(toTemporalText(value) as TemporalText);
  const other: unknown = Reflect.get(otherTemporalValues, type);
  for (const place of places) {
    expect(isSameValue(place(value), place(copy))).toBe(true);
    expect(isSameValue(place(value), place(other))).toBe(false);
  }
});

it("ignores the order of keys, but not which key has which value", () => {
  const [a, b] = [temporalValues.Instant, otherTemporalValues.Instant];
  expect(isSameValue({ a, b }, { b, a })).toBe(true);
  expect(isSameValue({ a, b }, { b: a, a: b })).toBe(false);
});
