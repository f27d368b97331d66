import { join } from "node:path";
import { noopLogger } from "@octopii/common";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, onTestFinished, vi } from "vitest";
import { defineStore, type StartOptions, startNode } from "../src/index.ts";

const root = createSuiteDirectory();
const store = defineStore({ name: "reveal", commands: { fail: () => JSON.parse("secret") } });
const dev = { dev: true, certificates: join(root, "certificates"), listenAddress: "127.0.0.1:0" };

it.each<[string, boolean, StartOptions, Record<string, string>?]>([
  ["a directory of its own", false, { directory: join(root, "own") }],
  ["a test runner's directory", true, {}],
  ["that directory and revealErrors: false", false, { revealErrors: false }],
  ["dev", true, { ...dev, directory: join(root, "dev") }],
  ["the variable", true, { directory: join(root, "set") }, { OCTOPII_REVEAL_ERRORS: "true" }],
])("with %s, reveals a handler's error: %s", async (_, reveals, options, variables = {}) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using node = await startNode(store, options, { logger: noopLogger });
  await expect(node.commands.fail()).rejects.toThrow(reveals ? '"secret"' : "error ID");
});
