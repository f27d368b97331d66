import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { base } from "../../../tsup.base.js";
import { prune } from "../../build/prune.js";
import { repositoryRoot } from "../../shared/root.js";
import { describeFailure, run } from "../../shared/run.js";
import { parseTally } from "../../shared/tally.js";
import {
  listEntries,
  listPackages,
  type Manifest,
  readJson,
  toSourcePath,
} from "../../shared/workspace.js";
import { checkSteps, summarizeSteps, toTurboTask } from "../check-steps.js";

describe("turbo.json", () => {
  const { tasks } = readJson<{ tasks: Record<string, { dependsOn?: string[] }> }>(
    join(repositoryRoot, "turbo.json"),
  );
  const packages = listPackages(repositoryRoot).map((pkg) => pkg.manifest);

  it("has a task and a root script for every check step", () => {
    const { scripts } = readJson<{ scripts: object }>(join(repositoryRoot, "package.json"));
    const expected = Object.keys(checkSteps)
      .map(toTurboTask)
      .filter((task) => task !== "build")
      .sort();
    expect(
      Object.keys(scripts)
        .filter((name) => name.startsWith("check:"))
        .sort(),
    ).toEqual(expected);
    expect(
      Object.keys(tasks)
        .filter((name) => name.startsWith("//#"))
        .sort(),
    ).toEqual(expected.map((task) => `//#${task}`));
  });

  it("runs the steps that read declarations after the compiler", () => {
    for (const task of ["//#check:promises", "//#check:packages"])
      expect(tasks[task]?.dependsOn).toContain("//#check:types");
  });

  it("builds every public package before checking the tarballs", () => {
    for (const { name } of packages.filter((pkg) => pkg.private !== true))
      expect(tasks["//#check:packages"]?.dependsOn).toContain(`${name}#build`);
  });

  it("rebuilds a package when a private package that it bundles changes", () => {
    for (const { name, dependencies, devDependencies } of packages) {
      const used = { ...dependencies, ...devDependencies };
      for (const bundled of packages.filter((pkg) => pkg.private === true && pkg.name in used)) {
        expect((tasks[`${name}#build`] ?? tasks.build)?.dependsOn, name).toContain(
          `${bundled.name}#build`,
        );
        expect(base.noExternal).toContain(bundled.name);
      }
    }
  });
});

describe("summarizeSteps", () => {
  const task = (name: string, exitCode: number, status = "MISS") => ({
    task: name,
    cache: { status },
    execution: { startTime: 10, endTime: 15, exitCode },
  });

  it("reports the selected steps and their dependencies", () => {
    const tasks = [task("check:promises", 0, "HIT"), task("check:types", 2)];
    expect(summarizeSteps(["promises"], { tasks })).toEqual([
      { name: "types", reason: "exit code 2", cached: false, elapsedMs: 5 },
      { name: "promises", reason: null, cached: true, elapsedMs: 5 },
    ]);
  });

  it("fails the build step if any package fails", () => {
    const tasks = [task("build", 0, "HIT"), task("build", 1)];
    expect(summarizeSteps(["build"], { tasks })).toMatchObject([{ reason: "exit code 1" }]);
  });

  it("fails a selected step that did not run", () => {
    const notRun = [{ name: "lint", reason: "did not run" }];
    expect(summarizeSteps(["lint"], { tasks: [] })).toMatchObject(notRun);
    const tasks = [{ ...task("check:lint", 0), execution: null }];
    expect(summarizeSteps(["lint"], { tasks })).toMatchObject(notRun);
  });
});

describe("run", () => {
  it("captures the output and the exit code", async () => {
    const args = ["-e", `console.log("out"); console.error("err"); process.exit(3)`];
    const result = await run(process.execPath, args, { output: "capture", timeoutMs: 30_000 });
    expect(result.output.split("\n").sort()).toEqual(["", "err", "out"]);
    expect(describeFailure(result)).toBe("exit code 3");
  });

  it("kills the whole process group on timeout", async () => {
    const grandchild = `require("child_process").spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio: "inherit" })`;
    const result = await run(process.execPath, ["-e", grandchild], {
      output: "capture",
      timeoutMs: 300,
    });
    expect(result.timedOut).toBe(true);
    expect(describeFailure(result)).toBe("timed out");
    expect(result.elapsedMs).toBeLessThan(5_000);
  });

  it("reports a command that does not exist", async () => {
    const result = await run("/nowhere/at-all", [], { output: "capture", timeoutMs: 1_000 });
    expect(describeFailure(result)).toBe("could not be started");
    expect(result.output).toContain("/nowhere/at-all");
  });
});

describe("parseTally", () => {
  it.each([
    [`{ "passed": 3, "failed": 0, "more": 1 }`, { passed: 3, failed: 0, failures: [] }],
    [
      `{ "passed": 0, "failed": 2, "failures": ["a", { "name": "b" }] }`,
      { passed: 0, failed: 2, failures: ["a", "b"] },
    ],
    [`{ "passed": -1, "failed": 0 }`, null],
    [`{ "passed": "3", "failed": 0 }`, null],
    [`{ "passed": 3 }`, null],
    ["null", null],
    ["not JSON", null],
  ])("parses %s", (text, tally) => {
    expect(parseTally(text)).toEqual(tally);
  });
});

const manifest: Manifest = {
  name: "@octopii/sample",
  version: "1.0.0",
  exports: {
    ".": { types: "./dist/index.d.ts", default: "./dist/index.js" },
    "./conformance": {
      types: "./dist/conformance/index.d.ts",
      default: "./dist/conformance/index.js",
    },
    "./package.json": "./package.json",
  },
  bin: { sample: "./dist/main.js" },
  dependencies: { "xxhash-wasm": "1.1.0", "@octopii/interfaces": "^1.0.0" },
};

describe("listEntries", () => {
  it("lists the targets of exports and bin with their sources", () => {
    expect(
      listEntries(manifest).map(({ specifier, file }) => [specifier, toSourcePath(file)]),
    ).toEqual([
      ["@octopii/sample", "src/index.ts"],
      ["@octopii/sample/conformance", "src/conformance/index.ts"],
      ["sample", "src/main.ts"],
    ]);
  });
});

describe("prune", () => {
  let directory = "";

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "octopii-prune-"));
  });

  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  it("removes only stale chunks and declarations", () => {
    const kept = {
      "src/index.ts": "",
      "src/inner/deep.ts": "",
      "dist/index.js": `import "./chunk-A.js";\nexport const load = () => import("./lazy.js");\n`,
      "dist/index.js.map": "{}",
      "dist/chunk-A.js": `import "./chunk-B.js";`,
      "dist/chunk-B.js": `import "./chunk-A.js";`,
      "dist/lazy.js": `new URL("./worker.js", import.meta.url);`,
      "dist/worker.js": "",
      "dist/main.js": "",
      "dist/conformance/index.js": `import "../chunk-A.js";`,
      "dist/index.d.ts": "",
      "dist/inner/deep.d.ts.map": "",
      "dist/.tsbuildinfo": "{}",
    };
    const stale = [
      "dist/chunk-OLD.js",
      "dist/chunk-OLD.js.map",
      "dist/gone.d.ts",
      "dist/inner/gone.d.ts.map",
    ];
    for (const [path, text] of [
      ...Object.entries(kept),
      ...stale.map((path): [string, string] => [path, ""]),
    ]) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), text);
    }
    expect(prune({ folder: "sample", directory, manifest }).sort()).toEqual([...stale].sort());
    expect(Object.keys(kept).filter((path) => !existsSync(join(directory, path)))).toEqual([]);
    expect(prune({ folder: "sample", directory, manifest })).toEqual([]);
  });
});
