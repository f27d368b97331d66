import { expect, it } from "vitest";
import { getParentDirectory, sanitizeText } from "../src/index.ts";

it("truncates text and replaces control characters", () => {
  expect(sanitizeText("a\r\n\u001bb\u202ecd", 7)).toBe("a b c");
});

it("finds the parent of absolute and relative paths", () => {
  const paths = ["/a/b/", "/a", "a", "/", "."];
  expect(paths.map(getParentDirectory)).toEqual(["/a", "/", ".", null, null]);
});
