import { expect, it } from "vitest";
import { mergeOptions } from "../src/index.ts";

it("keeps the nested defaults that the given options omit", () => {
  const defaults = { id: 1, members: [1, 2], backup: { directory: "a", keep: 1_000 } };
  const given = { id: undefined, members: [3], backup: { directory: "b" } };
  expect(mergeOptions<object>(defaults, given)).toEqual({
    id: 1,
    members: [3],
    backup: { directory: "b", keep: 1_000 },
  });
});

it("keeps the other fields of backup if only its destination is given", () => {
  const defaults = { backup: { destination: "old", publicKey: "key" } };
  expect(mergeOptions<object>(defaults, { backup: "new" })).toEqual({
    backup: { destination: "new", publicKey: "key" },
  });
});
