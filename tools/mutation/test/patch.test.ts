import { expect, it } from "vitest";
import { applyPatch } from "../patch.ts";

const patch = (source: string, find: string) => applyPatch(source, { find, replace: "X" });

it("inserts the replacement literally", () => {
  expect(applyPatch("x(a)y", { find: "a", replace: "$&b" })).toBe("x($&b)y");
});

it("rejects a patch that does not match exactly once", () => {
  expect(() => patch("a a", "a")).toThrow(/exactly once, but has 2 matches/);
  expect(() => patch("", "a")).toThrow(/exactly once, but has 0 matches/);
});

it("ignores whitespace, comments and trailing commas", () => {
  const source = "if (ok)\n  send(\n    a, // it's first\n    /* second */ [b,],\n  );\nend();";
  expect(patch(source, "if (ok) send(a, [b]);")).toBe("X\nend();");
  expect(patch("send(a);", "send(\n  a, // why\n)")).toBe("X;");
});

it("does not match inside a comment or a longer identifier", () => {
  expect(patch("// send(a)\nresend(a); send(a);", "send(a)")).toBe("// send(a)\nresend(a); X;");
});

it("does not treat slashes in a string as a comment", () => {
  expect(patch('open("octopii://a", mode);', "mode")).toBe('open("octopii://a", X);');
});
