import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("runs as its README describes", { timeout: 90_000 }, async () => {
  const smoke = fileURLToPath(new URL("../src/smoke.ts", import.meta.url));
  const env = { ...process.env, PORT: String(await reservePort()) };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", import.meta.resolve("tsx"), smoke],
    { env },
  );
  expect(stdout).toContain("the client got all responses and the server saw the cancellation");
});
