import { CoreError } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { describeError, getExitCode } from "../src/errors.ts";

describe("getExitCode", () => {
  it.each<[string, 1 | 2]>([
    ["OCTOPII_CORE_CONFIGURATION_INVALID", 2],
    ["OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH", 2],
    ["OCTOPII_RAFT_SERVER_LOG_MISSING", 2],
    ["OCTOPII_IDENTITY_REJECTED", 2],
    ["OCTOPII_CORE_ADDRESS_IN_USE", 2],
    ["OCTOPII_UNAVAILABLE", 1],
    ["OCTOPII_TIMEOUT", 1],
  ])("maps %s to %i", (code, exitCode) => {
    expect(getExitCode(Object.assign(new Error("A sentence."), { code }))).toBe(exitCode);
  });

  it("maps errors from outside Octopii to 1", () => {
    expect([new Error("bug"), "text", null].map(getExitCode)).toEqual([1, 1, 1]);
  });
});

describe("describeError", () => {
  it("formats an expected error as one line", () => {
    expect(describeError(new CoreError("OCTOPII_CORE_ADDRESS_IN_USE", "One\n  sentence."))).toBe(
      "One sentence.",
    );
  });

  it("includes the stack trace of an unexpected error", () => {
    expect(describeError(new TypeError("x is not a function"))).toMatch(
      /TypeError: x is not a function\n +at /,
    );
  });
});
