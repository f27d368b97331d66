import { expect, it } from "vitest";
import { inspectErrorMessages } from "../error-messages.ts";

it.each([
  ['if (error.message.includes("full")) retry();', 1],
  ["if (/^The result /.test(error.message)) retry();", 1],
  ["/MDB_INVALID/.test(\n  getErrorMessage(error),\n);", 1],
  ['describeCause(error).startsWith("No space");', 1],
  ['if (error.code === "ENOSPC") log(error.message);', 0],
])("in %s finds %i searches of a message", (line, count) => {
  expect(inspectErrorMessages("packages/rpc/src/rpc.ts", line)).toHaveLength(count);
  expect(inspectErrorMessages("packages/rpc/test/rpc.test.ts", line)).toEqual([]);
});
