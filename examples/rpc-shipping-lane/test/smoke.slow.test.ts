import { readdirSync } from "node:fs";
import { join } from "node:path";
import { prepareExample } from "@octopii/test-helpers/prepare-example";
import { expect, it } from "vitest";

it("runs over QUIC as its README describes", async () => {
  const example = prepareExample("rpc-shipping-lane");
  expect(await example.run("main.ts")).toBe(example.readDocumentedOutput());
  expect(readdirSync(join(example.directory, "downloads"))).toEqual(["image.bin"]);
});
