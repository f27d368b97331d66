import { expect, it } from "vitest";
import { baseName, directoryOf } from "../src/name.js";

it.each([
  ["D:\\in\\a.bin", true, "D:\\in", "a.bin"],
  ["D:\\a.bin", true, "D:\\", "a.bin"],
  ["in/new\\a.bin", true, "in/new", "a.bin"],
  ["in/new\\a.bin", false, "in", "new\\a.bin"],
  ["/a.bin", false, "/", "a.bin"],
  ["a.bin", false, ".", "a.bin"],
])("the path %s is split as its system does (Windows: %s)", (path, isWindows, directory, name) => {
  expect([directoryOf(path, isWindows), baseName(path, isWindows)]).toEqual([directory, name]);
});
