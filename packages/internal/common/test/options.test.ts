import { describe, expect, it } from "vitest";
import {
  between,
  boolean,
  integer,
  nullable,
  OptionValidator,
  oneOf,
  optional,
  positive,
  type Rule,
  text,
} from "../src/index.ts";

describe("rules", () => {
  it.each<[string, Rule, unknown[], unknown[]]>([
    ["an integer from 1 to 9", integer(1, 9), [1, 9], [0, 10, 1.5, "1", null]],
    ["a positive integer", optional(integer(1)), [1, undefined], [0, 2 ** 53, null]],
    ["an integer of at least 0", nullable(integer(0)), [0, null], [-1, undefined]],
    ["a number from 0 to 0.5", between(0, 0.5), [0, 0.5], [-0.1, 0.6, Number.NaN]],
    ["a number above 0 and at most 9", positive(9), [0.1, 9], [0, 10, Number.NaN, "1"]],
    ["one of a, b", oneOf("a", "b"), ["a", "b"], ["c", undefined]],
    ["a path", text("a path"), ["a"], ["", 1]],
    ["digits", text("digits", /^\d+$/), ["1"], ["a", 1]],
    ["true or false", boolean, [true, false], [0, "true"]],
  ])("accepts only %s", (expected, rule, valid, invalid) => {
    expect(rule.expected).toBe(expected);
    expect([...valid, ...invalid].filter(rule.accepts)).toEqual(valid);
  });
});

describe("OptionValidator", () => {
  const validate = (options: { size: unknown; typo?: unknown }) => () =>
    new OptionValidator()
      .rejectUnknown(options, { size: 1 })
      .check(options, { size: integer(1) })
      .throwIfInvalid("test");

  it("reports all problems in one RangeError", () => {
    expect(validate({ size: 1 })).not.toThrow();
    const invalid = validate({ size: "1", typo: 1 });
    expect(invalid).toThrow(RangeError);
    expect(invalid).toThrow(
      'Invalid test options: typo is not an option; size must be a positive integer, not "1".',
    );
  });

  it("does not print the contents of objects", () => {
    expect(validate({ size: Buffer.from("secret") })).toThrow(/, not a Uint8Array\.$/);
  });

  it("includes the problems of a nested validation as data", () => {
    const validator = new OptionValidator().include(validate({ size: 0 }), (name) => `a.${name}`);
    const invalidOptions = [{ option: "a.size", reason: "must be a positive integer, not 0" }];
    const problems = ["a.size must be a positive integer, not 0"];
    expect(() => validator.throwIfInvalid("outer")).toThrow(
      expect.objectContaining({ details: { invalidOptions, problems } }),
    );
  });

  it("rethrows other errors from a nested validation", () => {
    expect(() => new OptionValidator().include(() => JSON.parse(""))).toThrow(SyntaxError);
  });
});
