import { expect, it } from "vitest";
import { describeCause } from "../src/index.js";

const full = Object.assign(new Error("ENOSPC: no space left, write"), { code: "ENOSPC" });
const cyclic = new Error("Loop.");
cyclic.cause = cyclic;

it.each<[unknown, string]>([
  [full, "ENOSPC: no space left, write"],
  [Object.assign(new Error("open failed"), { code: "EMFILE" }), "EMFILE: open failed"],
  [new Error("Export failed.", { cause: full }), "Export failed: ENOSPC: no space left, write"],
  [new Error(`Failed (${full.message})`, { cause: full }), "Failed (ENOSPC: no space left, write)"],
  [cyclic, "Loop"],
  ["text", "text"],
  [Object.create(null), "unknown error"],
])("describes error %# with its code and causes", (error, expected) => {
  expect(describeCause(error)).toBe(expected);
});
