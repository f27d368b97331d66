import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

const path = (name: string) => fileURLToPath(new URL(name, import.meta.url));

it("runs as its README describes", async () => {
  const [basePort] = await reservePorts(4);
  const env = { ...process.env, BASE_PORT: String(basePort) };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", import.meta.resolve("tsx"), path("../src/smoke.ts")],
    { env },
  );
  expect(stdout).toMatch(/all three nodes read what they wrote/);
});
