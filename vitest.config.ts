import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";

/** Package names resolve to their `src` folders, so tests need no build. */
const packages = readdirSync(new URL("./packages", import.meta.url)).join("|");
const source = (path: string) => new URL(`./packages/${path}`, import.meta.url).pathname;

const resolve = {
  alias: [
    { find: new RegExp(`^@octopii/(${packages})$`), replacement: source("$1/src/index.ts") },
    {
      find: new RegExp(`^@octopii/(${packages})/(.+)$`),
      replacement: source("$1/src/$2/index.ts"),
    },
  ],
};

const files = (suffix: string) =>
  ["packages/*/test", "tools/*/test", "examples/*/test"].map(
    (folder) => `${folder}/**/*.${suffix}.ts`,
  );
// Loading extra CA certificates adds 100 ms to each Node.js start. Tests start hundreds of
// processes, which connect only to this machine.
const env = { NODE_EXTRA_CA_CERTS: "" };
const setupFiles = ["./tools/suite/hide-node-logs.ts", "./tools/suite/seed-properties.ts"];
const shared = {
  pool: "forks",
  setupFiles,
  testTimeout: 30_000,
  hookTimeout: 30_000,
  expect: { poll: { timeout: 20_000 } },
  env,
} as const;

export default defineConfig({
  test: {
    // One worker per core, plus one to use the time that tests spend waiting. The default leaves a
    // core idle, which halves the speed on two cores.
    maxWorkers: availableParallelism() + 1,
    projects: [
      // Test files share processes and loaded modules. Isolating them took a third of the run time.
      {
        resolve,
        test: {
          ...shared,
          name: "tests",
          include: files("test"),
          exclude: files("mocked.test"),
          isolate: false,
        },
      },
      // These tests mock modules, so they must be isolated from the others.
      { resolve, test: { ...shared, name: "mocked", include: files("mocked.test") } },
    ],
  },
});
