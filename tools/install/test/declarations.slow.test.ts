import { spawnSync } from "node:child_process";
import { cpSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, test } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import { listPublicPackages } from "../../shared/workspace.ts";
import { typedPrograms } from "./typed-programs.ts";

/** With `declaration`, TypeScript must be able to import the inferred type of each export. */
const program = `
import { createNetworkFaults, defineStateMachine, type Node } from "@octopii/core";
import { transferred } from "@octopii/runtime";
import { createMemoryLogStorage, createMemorySnapshotStorage } from "@octopii/raft/conformance";

export const counter = defineStateMachine({
  name: "counter",
  state: { count: 0 },
  commands: { add: (state, amount: number) => (state.count += amount) },
  queries: { get: (state) => state.count },
});
export const stateMachine = counter.create();
export const faults = createNetworkFaults();
export const getLane = (node: Node) => node.shippingLane;
export const readLog = (node: Node) => node.logEntries(1);
export const getProgress = (node: Node) => node.peerProgress();
export const work = (bytes: Uint8Array) => transferred(bytes, [bytes.buffer]);
export const storage = createMemoryLogStorage();
export const snapshots = createMemorySnapshotStorage();
`;

const project = createSuiteDirectory();

beforeAll(() => {
  // Copies, because TypeScript can name any type of a linked package by a relative path.
  for (const { directory, manifest } of listPublicPackages(repositoryRoot).filter(({ path }) =>
    /^packages\/[^/]+$/.test(path),
  ))
    for (const name of ["package.json", "dist"])
      cpSync(join(directory, name), join(project, "node_modules", manifest.name, name), {
        recursive: true,
      });
  const links = { "@types": "node_modules/@types", zod: "examples/core/node_modules/zod" };
  for (const [name, path] of Object.entries(links))
    symlinkSync(
      realpathSync(join(repositoryRoot, path)),
      join(project, "node_modules", name),
      "junction",
    );
});

function expectToCompile(compiler: string, programs: Record<string, string>, ...flags: string[]) {
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(project, `${name}.mts`), text);
  const files = Object.keys(programs).map((name) => `${name}.mts`);
  const tsc = join(repositoryRoot, "node_modules", compiler, "bin/tsc");
  const options = ["--declaration", "--strict", "--skipLibCheck", "--module", "nodenext", ...flags];
  const { stdout, status } = spawnSync(process.execPath, [tsc, ...options, ...files], {
    cwd: project,
    encoding: "utf8",
  });
  expect({ stdout, status }).toEqual({ stdout: "", status: 0 });
}

test("a project that emits declarations can export what the packages return", () => {
  expectToCompile("typescript-native", { main: program });
});

test.each(["typescript-5", "typescript", "typescript-native"])(
  "compiles typed machines of ordinary types with %s",
  (compiler) => expectToCompile(compiler, typedPrograms, "--types", "node", "--lib", "es2023"),
);
