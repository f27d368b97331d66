import { availableParallelism } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { listPackages } from "./tools/shared/workspace.js";
import { checkQuic, titleWithoutQuic } from "./tools/suite/check-quic.js";

/** Package names resolve to their `src` folders, so tests need no build. */
const resolve = {
  alias: listPackages(import.meta.dirname).flatMap(({ manifest: { name }, directory }) => [
    { find: new RegExp(`^${name}$`), replacement: join(directory, "src/index.ts") },
    { find: new RegExp(`^${name}/(.+)$`), replacement: join(directory, "src/$1") },
  ]),
};

/** `pnpm test` sets this to `fast` and `pnpm test:full` to `slow`. Without it, all files run. */
const tier = process.env.OCTOPII_TEST_TIER;
const slowFiles = "*.slow?(.mocked).test.ts";
const files = tier === "slow" ? slowFiles : "*.test.ts";
const include = [`{packages,packages/*,tools,examples}/*/test/**/${files}`];
// The tests of examples/nextjs need its dependencies, so tools/install/test runs them in a copy.
const exclude = [
  "**/node_modules/**",
  "examples/nextjs/**",
  ...(tier === "fast" ? [`**/${slowFiles}`] : []),
];

// A test that needs the QUIC binary has "QUIC" in its title, or is in one of these folders.
const hasQuic = await checkQuic();
if (!hasQuic) exclude.push("packages/transport-quic/test/{*,namespaces/*}.test.ts");

// Loading extra CA certificates adds 100 ms to each Node.js start. Tests start hundreds of
// processes, which connect only to this machine. A test that uses the npm registry restores them.
const env = {
  NODE_EXTRA_CA_CERTS: "",
  OCTOPII_TEST_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? "",
};
const setupFiles = ["./tools/suite/hide-node-logs.ts", "./tools/suite/seed-properties.ts"];
const shared = {
  pool: "forks",
  setupFiles,
  testTimeout: 30_000,
  hookTimeout: 30_000,
  expect: { poll: { timeout: 20_000 } },
  env,
  include,
} as const;

export default defineConfig({
  test: {
    // One worker per core, plus one to use the time that tests spend waiting. The default leaves a
    // core idle, which halves the speed on two cores.
    maxWorkers: availableParallelism() + 1,
    ...(!hasQuic && { testNamePattern: titleWithoutQuic }),
    projects: [
      // Test files share processes and loaded modules. Isolating them took a third of the run time.
      {
        resolve,
        test: {
          ...shared,
          name: "tests",
          exclude: [...exclude, "**/*.mocked.test.ts"],
          isolate: false,
        },
      },
      // These tests mock modules, so they must be isolated from the others.
      {
        resolve,
        test: { ...shared, name: "mocked", exclude: [...exclude, "**/!(*.mocked).test.ts"] },
      },
    ],
  },
});
