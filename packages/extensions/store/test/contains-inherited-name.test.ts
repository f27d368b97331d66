import { expect, it } from "vitest";
import { containsInheritedName } from "../src/definition/contains-inherited-name.ts";

it("finds every name that a plain object inherits", () => {
  const names = Object.getOwnPropertyNames(Object.prototype);
  expect(names.filter(containsInheritedName)).toEqual(names);
});

it.each<[string, (name: string) => unknown]>([
  ["a path", (name) => `a.${name}.b`],
  ["an object's key", (name) => ({ [name]: null })],
  ["a map's key", (name) => new Map([[name, 1]])],
  ["a map's value", (name) => new Map([[1, { name }]])],
  ["upper case", (name) => name.toUpperCase()],
  ["a buffer", (name) => Buffer.from(name)],
  ["a set", (name) => new Set([name])],
  ["a long array", (name) => [name, ...Array(200_000).fill(0)]],
  ["a deep value", (name) => Array.from({ length: 20_000 }).reduce((inner) => ({ inner }), name)],
  [
    "a cycle",
    (name) => {
      const cycle: unknown[] = [name];
      cycle.push(cycle);
      return cycle;
    },
  ],
])("searches %s", (_place, wrap) => {
  expect(containsInheritedName(wrap("__proto__"))).toBe(true);
  expect(containsInheritedName(wrap("display"))).toBe(false);
});
