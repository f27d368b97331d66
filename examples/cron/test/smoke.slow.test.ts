import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("runs as its README describes", { timeout: 120_000 }, async () => {
  const smoke = fileURLToPath(new URL("../src/smoke.ts", import.meta.url));
  const args = ["--import", import.meta.resolve("tsx"), smoke];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toContain("each second was committed once");
});
