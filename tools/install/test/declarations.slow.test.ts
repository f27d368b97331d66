import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { listPublicPackages } from "../../shared/workspace.js";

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

test("a project that emits declarations can export what the packages return", () => {
  const project = mkdtempSync(join(tmpdir(), "octopii-declarations-"));
  onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  // Copies, because TypeScript can name any type of a linked package by a relative path.
  for (const { directory, manifest } of listPublicPackages(repositoryRoot).filter(({ path }) =>
    /^packages\/[^/]+$/.test(path),
  ))
    for (const name of ["package.json", "dist"])
      cpSync(join(directory, name), join(project, "node_modules", manifest.name, name), {
        recursive: true,
      });
  writeFileSync(join(project, "main.mts"), program);
  const compiler = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
  const options = ["--declaration", "--strict", "--skipLibCheck", "--module", "nodenext"];
  const { stdout, status } = spawnSync(process.execPath, [compiler, ...options, "main.mts"], {
    cwd: project,
    encoding: "utf8",
  });
  expect({ stdout, status }).toEqual({ stdout: "", status: 0 });
});
