import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it } from "vitest";

it("runs as its README describes", { timeout: 180_000 }, async () => {
  const smoke = fileURLToPath(new URL("../src/smoke.ts", import.meta.url));
  const [basePort] = await reservePorts(4);
  const env = { ...process.env, BASE_PORT: String(basePort) };
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", import.meta.resolve("tsx"), smoke],
    { env },
  );
  expect(stdout).toContain("the transport passes the conformance suite and runs a cluster");
  // Checks that no case of the suite was skipped.
  expect(Number(/^# pass (\d+)$/m.exec(stdout)?.[1])).toBeGreaterThanOrEqual(74);
});
