import * as fc from "fast-check";
import { expect, it } from "vitest";
import { RenewingMap } from "../src/index.ts";

it("keeps the entries and the order of a Map across renewals", async () => {
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(20)), {
    minLength: 1_500,
    maxLength: 2_000,
  });
  const agrees = fc.property(steps, (all) => {
    const [map, model] = [new RenewingMap<number, number>(), new Map<number, number>()];
    for (const [at, [isSet, key]] of all.entries())
      for (const one of [map, model])
        if (isSet) one.set(key, at);
        else one.delete(key);
    expect([...map]).toEqual([...model]);
  });
  await fc.assert(agrees, { numRuns: 10 });
});

it("lets an iteration see deletions and new values while a renewal is due", () => {
  const map = new RenewingMap<number, string>();
  for (let key = 0; key < 1_000; key++) map.set(key, "old");
  for (let key = 3; key < 1_000; key++) map.delete(key);
  const seen: [number, string][] = [];
  for (const entry of map) {
    seen.push(entry);
    map.set(2, "new");
    map.delete(1);
  }
  expect(seen).toEqual([
    [0, "old"],
    [2, "new"],
  ]);
});
