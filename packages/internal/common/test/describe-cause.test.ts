import { expect, it } from "vitest";
import { describeCause, getMessageWithCause } from "../src/index.ts";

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

it.each([
  ["appends the root cause", "Write failed.", "Write failed. Cause: ENOSPC: no space left, write."],
  ["does not repeat a cause that the message names", "Disk: ENOSPC.", "Disk: ENOSPC."],
])("getMessageWithCause %s", (_, message, expected) => {
  const error = new Error(message, { cause: new Error("wrapper", { cause: full }) });
  expect(getMessageWithCause(error)).toBe(expected);
});
