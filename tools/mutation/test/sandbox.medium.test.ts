import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { sourceCondition } from "../../shared/workspace.ts";
import { createSandbox } from "../sandbox.ts";

it("resolves the packages' names to the sandbox's own sources", ({ skip }) => {
  skip(process.platform === "win32", "pnpm's links are absolute junctions on Windows.");
  const sandbox = createTestDirectory();
  createSandbox(sandbox);
  const sources = {
    "@octopii/raft": "packages/raft/src/index.ts",
    "@octopii/common": "packages/internal/common/src/index.ts",
    "@octopii/test-helpers/writes": "tools/test-helpers/src/writes.ts",
  };
  const program =
    "for (const name of process.argv.slice(1)) console.log(import.meta.resolve(name))";
  const args = [`--conditions=${sourceCondition}`, "--eval", program, ...Object.keys(sources)];
  const cwd = join(sandbox, "packages/core");
  expect(
    execFileSync(process.execPath, args, { cwd, encoding: "utf8" }).trim().split("\n"),
  ).toEqual(Object.values(sources).map((path) => pathToFileURL(join(sandbox, path)).href));
});
