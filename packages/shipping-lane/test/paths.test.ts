import { expect, it } from "vitest";
import { baseName, dirName } from "../src/name.js";

it.each([
  ["D:\\in\\a.bin", true, "D:\\in", "a.bin"],
  ["D:\\a.bin", true, "D:\\", "a.bin"],
  ["in/new\\a.bin", true, "in/new", "a.bin"],
  ["in/new\\a.bin", false, "in", "new\\a.bin"],
  ["/a.bin", false, "/", "a.bin"],
  ["a.bin", false, ".", "a.bin"],
])("splits %s into directory and name (Windows: %s)", (path, isWindows, directory, name) => {
  expect([dirName(path, isWindows), baseName(path, isWindows)]).toEqual([directory, name]);
});
