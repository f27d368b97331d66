import { inspect } from "node:util";
import { expect, it } from "vitest";
import { createPathError } from "../src/errors.ts";
import { checkMetadata, checkName, findNameProblem } from "../src/name.ts";
import { createFileError } from "../src/sender/file-source.ts";

it.each([
  "résumé 2024 (final).pdf",
  "re\u0301sume\u0301",
  "می\u200cخواهم.txt",
  "र्\u200dय.txt",
  "Auf\u200clage Silben\u00adtrennung",
  "ภาษา\u200bไทย",
  "דוח\u200f (1).pdf",
  "\u0600١٢",
  "ᠬᠠᠷ\u180eᠠ",
  "👩\u200d👩\u200d👧 ❤\ufe0f.jpg",
  "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}",
])("accepts %j on every platform", (name) => {
  expect([findNameProblem(name, false), findNameProblem(name, true)]).toEqual([null, null]);
});

it.each([
  "דוח\u202egnp.exe",
  "a\u2067b",
  "a\u200fb",
  "a\u{e0067}",
  "a\u0085",
  "a\ud800",
  "\u200c",
  ".\u200c.",
  ".Octopii-\u200clane-1",
  "語".repeat(86),
])("rejects %j", (name) => {
  expect(findNameProblem(name, false)).not.toBeNull();
});

it.each(["a:b", "a.", "NUL .txt", "com¹", "CONIN$"])("rejects %j only on Windows", (name) => {
  expect(findNameProblem(name, false)).toBeNull();
  expect(findNameProblem(name, true)).not.toBeNull();
});

const long = "x".repeat(10_000_000);

it.each<[string, () => unknown]>([
  ["name", () => checkName(long)],
  ["metadata key", () => checkMetadata({ [long]: 1 as never })],
  ["source", () => createFileError("open", long, { code: "ENAMETOOLONG" })],
  ["destination", () => createPathError(long, "create", { code: "ENAMETOOLONG" })],
])("quotes only the start of a long %s", async (_, fail) => {
  const error = await Promise.resolve()
    .then(fail)
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ message: expect.stringContaining("10000000 characters") });
  expect(inspect(error).length).toBeLessThan(5_000);
});
