import { expect, it } from "vitest";
import { mergeOptions } from "../src/index.js";

it("keeps the nested defaults that the given options omit", () => {
  const defaults = { id: 1, members: [1, 2], backup: { directory: "a", keep: 1_000 } };
  const given = { id: undefined, members: [3], backup: { directory: "b" } };
  expect(mergeOptions<object>(defaults, given)).toEqual({
    id: 1,
    members: [3],
    backup: { directory: "b", keep: 1_000 },
  });
});
