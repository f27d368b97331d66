import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { reservePorts } from "../../../tools/suite/reserve-ports.js";

it("runs as its README describes", { timeout: 120_000 }, async () => {
  const smoke = fileURLToPath(new URL("../src/smoke.ts", import.meta.url));
  const args = ["--import", import.meta.resolve("tsx"), smoke];
  const ports = (await reservePorts(7)).map(String);
  const env = { ...process.env, HTTP_PORT: ports[0], RAFT_PORT: ports[3] };
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  expect(stdout).toContain("an order sent its receipt");
});
