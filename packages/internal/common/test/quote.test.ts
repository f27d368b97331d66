import { expect, it } from "vitest";
import { quoteForShell, quoteStart } from "../src/index.ts";

it.each([
  ["node-1.example:7000", "node-1.example:7000"],
  ["a$(id):7000", "'a$(id):7000'"],
  ["[::1]:7000", "'[::1]:7000'"],
  ["it's", "'it'\\''s'"],
  ["", "''"],
  ["a\x1b[2J", "VALUE"],
])("quotes %j for a shell", (value, word) => {
  expect(quoteForShell(value, "VALUE")).toBe(word);
});

it("quotes the start of a long input, without its control characters", () => {
  expect(quoteStart("a\x9b")).toBe('"a\\u009b"');
  expect(quoteStart("x".repeat(5_000))).toBe(`"${"x".repeat(200)}"... (5000 characters)`);
});
