import { formatLogLine } from "@octopii/common";
import { CoreError } from "@octopii/core";
import { jsonLine } from "@octopii/system";
import { expect, test } from "vitest";
import { describeError } from "../src/errors.ts";

const cause = Object.assign(new Error("too many open files"), { code: "EMFILE" });
const error = new CoreError("OCTOPII_UNAVAILABLE", "The call failed.", { cause });

test.each([
  ["an expected error", () => describeError(error)],
  ["an unexpected error", () => describeError(new Error("Bug", { cause }))],
  ["a text log line", () => formatLogLine("now", "warn", "Failed", { error })],
  ["a JSON log line", () => jsonLine("now", "warn", "Failed", { error })],
])("prints the cause of %s", (_, print) => {
  expect(print()).toContain("Cause: EMFILE: too many open files");
});
