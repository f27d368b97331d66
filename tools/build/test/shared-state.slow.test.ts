/** Other tests load one copy of each private package. These load several, as in production. */
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { Writable } from "node:stream";
import { pathToFileURL } from "node:url";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, onTestFinished, vi } from "vitest";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { listPackages, locatePackage } from "../../shared/workspace.ts";
import { bundleProgram } from "./bundle-program.ts";

type Copy = typeof import("../../../packages/internal/common/src/index.ts") &
  typeof import("../../../packages/internal/system/src/index.ts");

const scratch = createSuiteDirectory();

const locate = (name: string): string => join(locatePackage(repositoryRoot, name), "dist/index.js");

/** Bundles `common` and `system`, and loads that bundle. */
async function loadCopy(): Promise<Copy> {
  const outDir = mkdtempSync(join(scratch, "copy-"));
  const source = join(outDir, "source.mjs");
  const files = ["common", "system"].map((name) =>
    JSON.stringify(join(locatePackage(repositoryRoot, name), "src/index.ts")),
  );
  writeFileSync(source, files.map((file) => `export * from ${file};`).join("\n"));
  return import(pathToFileURL(await bundleProgram(source, outDir)).href);
}

const [first, second] = await Promise.all([loadCopy(), loadCopy()]);

it("commits a write while files hang in a node's lane and a standalone one", async ({ skip }) => {
  skip(process.platform === "win32", "Windows has no FIFOs.");
  skip(findProgram("mkfifo") === null, "mkfifo is not installed.");
  const { root, fork, issueNode } = await createRealCluster({ size: 2 });
  const other = { id: 2, directory: join(root, "n2"), credentials: await issueNode(2) };
  const child = await fork(
    new URL("hung-files.mjs", import.meta.url),
    1,
    { root, second: other },
    { execArgv: [], stdio: "inherit", env: { ...process.env, UV_THREADPOOL_SIZE: "4" } },
  );
  const [outcome] = await Promise.race([once(child, "message"), once(child, "exit")]);
  expect(outcome).toEqual({ hungThreads: 2, write: "committed" });
});

it("divides a connection's congestion window among the transfers of all copies", () => {
  const connection = {};
  const snapshot = new first.TransferWindow(connection, first.systemClock);
  snapshot.add(10_000);
  expect(snapshot.isFull).toBe(false);
  const file = new second.TransferWindow(connection, second.systemClock);
  expect(snapshot.isFull).toBe(true);
  file.close();
  expect(snapshot.isFull).toBe(false);
});

it("refuses a directory that another copy holds, although its lock file is gone", async () => {
  const directory = mkdtempSync(join(scratch, "locked-"));
  const lock = await first.nodeFileSystem.lock(directory);
  onTestFinished(() => lock.release());
  rmSync(join(directory, "lock"));
  await expect(second.nodeFileSystem.lock(directory)).rejects.toThrow("this process");
});

it("resolves a log's relative directory on the file system of another copy", async () => {
  const { openWalrus } = await import(pathToFileURL(locate("walrus")).href);
  const directory = join(scratch, "log");
  const lock = vi.spyOn(first.nodeFileSystem, "lock");
  onTestFinished(() => lock.mockRestore());
  const options = { directory: relative(".", directory) };
  const log = await openWalrus(options, { fileSystem: first.nodeFileSystem });
  await log.close();
  expect(lock.mock.calls[0]?.[0]).toBe(directory);
});

it("reports the dropped log lines of all copies once", () => {
  const blocked = new Writable({ write: () => undefined });
  blocked.write(new Uint8Array(2 ** 20));
  const onResume = vi.fn();
  for (const copy of [first, second]) copy.admitLogLine(blocked, onResume);
  blocked.emit("drain");
  expect(onResume.mock.calls).toEqual([[2]]);
});

it("finds the hand-over that another copy has declared", () => {
  const parts = { prefix: new Uint8Array(0), bytes: new Uint8Array(1) };
  const encode = first.markHandOver(
    (bytes: Uint8Array) => bytes,
    () => parts,
  );
  expect(second.splitMessage({ encode }, parts.bytes)).toBe(parts);
});

/** The module variables that each copy has for itself, and why that is harmless. */
const separateState = {
  "common: empty": "It is constant.",
  "common: listenersBySignal": "Each copy adds and removes its own event listener.",
  "common: typesByStringTag": "It is constant.",
  "dashboard: pages": "The build replaces this cache with its content.",
  "dashboard: root": "It is constant.",
  "machine-common: baselines": "Each copy refreshes them before it protects a handler.",
  "machine-common: canReadStores": "Each copy finds the same answer.",
  "machine-common: checked": "It lasts for one synchronous batch of the same copy.",
  "machine-common: context": "Each copy runs its guard in its own context.",
  "machine-common: created": "Each copy installs and removes its own promise hook.",
  "machine-common: isInBatch": "It lasts for one synchronous batch of the same copy.",
  "machine-common: refInfix": "It is constant.",
  "machine-common: running": "Only the promise hook of the same copy reads it.",
  "machine-common: script": "It is constant.",
  "machine-common: unchecked":
    "The copy that protects a handler also restores the built-in objects.",
  "system: highest": "Only a worker thread runs that code.",
  "system: lastByte": "Its content is never read.",
  "system: limits": "Each copy caches the same numbers.",
  "system: names": "Only a worker thread runs that code.",
  "system: next": "Each copy draws its own random numbers.",
  "system: pool": "Each copy draws its own random numbers.",
  "system: reportedAt": "Only a worker thread runs that code.",
};

/** Matches a module's `let`, and its `const` that holds an instance or an empty collection. */
const moduleState =
  /^(?:export )?(?:let (\w+)|const (\w+)(?:: (?!Readonly)[^=]+)? =\s+(?:\/\*.*\*\/ )?(?:new |\[\]|\{\}|Symbol\())/gm;

it("finds no module state in a private package that is neither shared nor listed", () => {
  const found: string[] = [];
  for (const { folder, directory, manifest } of listPackages(repositoryRoot)) {
    // Only core bundles typed-state, and its entry points share that copy.
    if (!manifest.private || folder === "typed-state") continue;
    const files = readdirSync(join(directory, "src"), { recursive: true, encoding: "utf8" });
    for (const file of files.filter((name) => name.endsWith(".ts"))) {
      const source = readText(directory, "src", file);
      for (const [, variable, constant] of source.matchAll(moduleState))
        found.push(`${folder}: ${variable ?? constant}`);
    }
  }
  const remedy = "Create the state with shareAcrossCopies(), or add it to separateState";
  expect(found.sort(), remedy).toEqual(Object.keys(separateState));
});
