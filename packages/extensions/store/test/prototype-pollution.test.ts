import { isKept } from "@octopii/machine-common";
import { expect, it } from "vitest";
import { copyPlain } from "../src/data/encoding/copy-plain.ts";

it("does not take a property of Object.prototype for a field of a value", () => {
  Object.assign(Object.prototype, { added: [] });
  try {
    expect(Object.keys(copyPlain({ id: 1 }, 1_000) as object)).toEqual(["id"]);
    expect(isKept({ id: 1 }, { id: 1 })).toBe(true);
  } finally {
    Reflect.deleteProperty(Object.prototype, "added");
  }
});
