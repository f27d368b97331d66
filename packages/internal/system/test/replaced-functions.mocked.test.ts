import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { openNodeFile } from "../src/file-system/node-file.ts";

it("uses a function of node:fs that was replaced after the import", async () => {
  const open = vi.spyOn(fs, "open");
  syncBuiltinESMExports();
  onTestFinished(() => {
    open.mockRestore();
    syncBuiltinESMExports();
  });
  const path = fileURLToPath(import.meta.url);
  await (await openNodeFile(path, { mode: "read" })).close();
  expect(open.mock.calls.map(([opened]) => opened)).toContain(path);
});
