import { realpathSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import "./packages/internal/system/generate-thread-source.mjs";
import { sourceCondition } from "./tools/shared/workspace.ts";
import { checkQuic, titleWithoutQuic } from "./tools/suite/check-quic.ts";

/** Package names resolve to their `src` folders, so tests need no build. */
const ssr = { resolve: { conditions: [sourceCondition, "node"] } };

// The tests of examples/nextjs need its dependencies, so tools/install/test runs them in a copy.
const exclude = ["**/node_modules/**", "examples/nextjs/**"];

// A test that needs the QUIC binary has "QUIC" in its title, or is in one of these folders.
const hasQuic = await checkQuic();
if (!hasQuic) exclude.push("packages/transport-quic/test/{*,namespaces/*}.test.ts");

// Tests start hundreds of Node.js processes.
const env = {
  // Under Vitest's "test", each of them would have its own temporary data directory.
  NODE_ENV: "",
  // Tests compare paths. The temporary directory is behind a symbolic link on macOS, and may have
  // an abbreviated name such as RUNNER~1 on Windows.
  [process.platform === "win32" ? "TEMP" : "TMPDIR"]: realpathSync.native(tmpdir()),
  // They share their compiled code.
  NODE_COMPILE_CACHE: join(import.meta.dirname, ".cache/compiled"),
  // Loading extra CA certificates adds 100 ms to each start, and the processes connect only to this
  // machine. A test that uses the npm registry restores them.
  NODE_EXTRA_CA_CERTS: "",
  OCTOPII_TEST_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? "",
};

/** File operations take far longer on Windows, with a virus scanner or under Wine. */
const slowdown = process.platform === "win32" ? 10 : 1;

/** Returns the patterns of the test files whose names, before `.test.ts`, match one of `names`. */
const matchTests = (...names: string[]): string[] =>
  names.map((name) => `{packages,packages/*,tools,examples}/*/test/**/${name}.test.ts`);

// Users copy the examples, so their tests are in the medium tier without that word in their names.
const mediumTests = [...matchTests("*.medium"), "examples/*/test/**/*.test.ts"];
const specialTests = matchTests("*.slow", "*.mocked", "*.root", "*.long");

function createProject(name: string, isolate: boolean, include: string[], except: string[] = []) {
  // A slow test may need several seconds of a core that it shares with other tests' processes.
  const timeout = (/^(slow|long)/.test(name) ? 120_000 : 30_000) * slowdown;
  const test = {
    name,
    isolate,
    include,
    exclude: [...exclude, ...except],
    pool: "forks",
    // Vite's module runner reads each imported name through a getter, which slows the simulated
    // clusters by a sixth. Node.js runs the source as it is, so only mocks need that runner.
    experimental: { viteModuleRunner: isolate, nodeLoader: false },
    setupFiles: [
      "./tools/suite/hide-node-logs.ts",
      "./tools/suite/seed-properties.ts",
      "./tools/suite/restore-environment.ts",
    ],
    testTimeout: timeout,
    hookTimeout: timeout,
    expect: { poll: { timeout: 20_000 } },
    env,
  };
  return { ssr, test };
}

export default defineConfig({
  test: {
    // One worker per core, plus one to use the time that tests spend waiting. The default leaves a
    // core idle, which halves the speed on two cores.
    maxWorkers: availableParallelism() + 1,
    ...(!hasQuic && { testNamePattern: titleWithoutQuic }),
    // Transforming the sources takes most of the time of a short run. The cache is not in its
    // default place, node_modules, because the mutation tool copies that folder.
    fsModuleCache: true,
    fsModuleCachePath: join(import.meta.dirname, ".cache/transformed"),
    // Test files share processes and loaded modules, because isolating them took a third of the run
    // time. Only an isolated file can mock modules.
    projects: [
      createProject("fast", false, matchTests("*"), [...mediumTests, ...specialTests]),
      createProject("fast-mocked", true, matchTests("*.mocked"), matchTests("*.slow.mocked")),
      createProject("medium", false, mediumTests, specialTests),
      createProject("slow", false, matchTests("*.slow")),
      createProject("slow-mocked", true, matchTests("*.slow.mocked")),
      createProject("root", true, matchTests("*.root"), matchTests("chaos.root")),
      createProject("chaos", true, matchTests("chaos.root")),
      createProject("long", true, matchTests("*.long")),
    ],
  },
});
