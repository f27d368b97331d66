import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("keeps its sum when processes are killed or wiped", { timeout: 180_000 }, async () => {
  const smoke = fileURLToPath(new URL("../src/smoke.ts", import.meta.url));
  const ports = (await reservePorts(3)).map(String);
  const args = ["--import", import.meta.resolve("tsx"), smoke, ...ports];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toContain("repaired a wiped node, and closed");
});
