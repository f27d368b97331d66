import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";

/** Tests run on the sources, so no build is needed: each package name, and each `name/entry`, leads to its file in `src`. */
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
  ["packages/*/test", "scripts/test", "tools/*/test", "examples/*/test"].map(
    (place) => `${place}/**/*.${suffix}.ts`,
  );
// Node.js reads these authorities at each start, which takes a tenth of a second, and tests start hundreds of processes that reach this machine only.
const env = { NODE_EXTRA_CA_CERTS: "" };
const shared = { pool: "forks", testTimeout: 30_000, hookTimeout: 30_000, env } as const;

export default defineConfig({
  test: {
    // One file on every core, and one more for the time in which they wait; the default leaves a core idle, which of two is half.
    maxWorkers: availableParallelism() + 1,
    projects: [
      // Files share the processes that they run in, and what these have loaded: to load it anew for each took a third of the time.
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
      // They replace modules, and would do so for whatever comes after them.
      { resolve, test: { ...shared, name: "mocked", include: files("mocked.test") } },
    ],
  },
});
