import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { expect, it } from "vitest";

it("runs as its README describes", async () => {
  const example = prepareExample("shipping-lane");
  const output = await example.run("main.ts");
  expect(output.replace(/SHA-256 [0-9a-f]{16}…/, "SHA-256 …")).toBe(example.readDocumentedOutput());
  expect(readdirSync(join(example.directory, "inbox"))).toEqual(["cargo.bin"]);
  const read = (path: string) => readFileSync(join(example.directory, path));
  expect(read("inbox/cargo.bin").equals(read("cargo.bin"))).toBe(true);
});
