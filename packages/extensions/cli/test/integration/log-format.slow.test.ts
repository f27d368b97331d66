import { join } from "node:path";
import { afterEach, beforeAll, expect, it, vi } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, octopii, start } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

vi.setConfig({ testTimeout: 120_000 });
const root = temporaryDirectory();
beforeAll(checkBuild);
afterEach(() => void vi.unstubAllEnvs());

it.each([true, false])("selects the log format with OCTOPII_LOG_JSON=%s", async (isJson) => {
  const config = (await createSingleNode(join(root, `${isJson}`))).configure("good", {});
  vi.stubEnv("OCTOPII_LOG_JSON", `${isJson}`);
  const run = start(["node", "--config", config]);
  await run.seen(/Node started/);
  expect(/^\{.*Node started/m.test(run.output.stderr)).toBe(isJson);
  run.child.kill("SIGTERM");
  await run.ended;
});

it("rejects any other value of OCTOPII_LOG_JSON", async () => {
  vi.stubEnv("OCTOPII_LOG_JSON", "no");
  expect(await octopii("node")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('OCTOPII_LOG_JSON must be true or false, not "no"'),
  });
});
