import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { mkdtemp, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { findProgram } from "../../../../../tools/shared/find-program.ts";
import { openStore, restoreNode, type StartOptions, startNode } from "../../src/index.ts";
import { defineCounter } from "./support.ts";

const counter = defineCounter();
const previous = process.cwd();
let root: string;
beforeEach(async () => {
  root = await realpath(await mkdtemp(join(tmpdir(), "octopii-store-")));
  process.chdir(root);
  onTestFinished(() => rm(root, { recursive: true, force: true }));
});
afterEach(() => {
  vi.unstubAllEnvs();
  process.chdir(previous);
});

/** Starts and closes a node, and returns its warnings about the directory. */
async function collectWarnings(options: StartOptions = {}): Promise<unknown[]> {
  const warn = vi.fn();
  await (await startNode(counter, options, { logger: { ...noopLogger, warn } })).close();
  return warn.mock.calls.filter(([fields]) => "directory" in fields);
}

const withoutDirectory = [{}, { dev: true }, { directory: null as never }];

it.each(withoutDirectory)("refuses to start in production with only %j", async (options) => {
  vi.stubEnv("NODE_ENV", "production");
  vi.stubEnv("OCTOPII_DIRECTORY", " ");
  await expect(startNode(counter, options)).rejects.toMatchObject({
    code: "OCTOPII_CORE_CONFIGURATION_INVALID",
    message: expect.stringContaining("Set OCTOPII_DIRECTORY"),
  });
  expect(existsSync(".octopii")).toBe(false);
});

it("says once that a node without a directory is for development", async () => {
  const directory = join(root, ".octopii", "counter");
  expect(await collectWarnings()).toEqual([[{ directory }, expect.stringMatching("development")]]);
  expect(await collectWarnings()).toEqual([]);
});

it("keeps a test's data out of the project, unless it names a directory", async () => {
  vi.stubEnv("NODE_ENV", "test");
  for (const count of [1, 2]) {
    await using node = await startNode(counter);
    expect(await node.commands.add({ by: 1 })).toBe(count);
  }
  expect(readdirSync(root)).toEqual([]);
  vi.stubEnv("OCTOPII_DIRECTORY", "named");
  await collectWarnings();
  expect(readdirSync(root)).toEqual(["named"]);
});

it("needs a directory if NODE_ENV is test outside a test runner", async () => {
  vi.stubEnv("NODE_ENV", "test");
  vi.stubEnv("VITEST", undefined);
  await expect(startNode(counter)).rejects.toThrow("no known test runner");
});

it("hides the development directory from git", async ({ skip }) => {
  skip(findProgram("git") === null, "git is not installed.");
  await collectWarnings();
  const git = (...args: string[]) => execFileSync("git", args, { encoding: "utf8" });
  git("init", "--quiet");
  expect(git("status", "--porcelain", "--ignored")).toBe("!! .octopii/\n");
});

it("refuses a second development node, and names openStore", async () => {
  await using first = await startNode(counter);
  await expect(startNode(defineCounter())).rejects.toThrow("call openStore()");
  expect(await first.queries.count()).toBe(0);
});

it("stops an idle development node whose directory is deleted", async ({ skip }) => {
  skip(process.platform === "win32", "Windows cannot delete the directory of a running node.");
  await using node = await startNode(counter);
  await node.commands.add({ by: 1 });
  // Let the node finish its writes, because a write detects the deletion too.
  await setTimeout(1_000);
  const stopped = once(node.cluster.events, "node:stopped");
  rmSync(".octopii", { recursive: true });
  expect((await stopped)[0].error.message).toMatch(/\.octopii.* was (deleted|removed)/);
  await expect(node.queries.count()).rejects.toMatchObject({ code: "OCTOPII_CLOSED" });
});

it("resets an opened store whose directory is deleted", async ({ skip }) => {
  skip(process.platform === "win32", "Windows cannot delete the directory of a running node.");
  await using store = openStore(counter);
  await store.commands.add({ by: 1 });
  rmSync(".octopii", { recursive: true });
  await expect.poll(() => store.queries.count()).toBe(0);
  expect(await store.commands.add({ by: 2 })).toBe(2);
  expect(existsSync(".octopii/.gitignore")).toBe(true);
});

it("warns in production only about a relative directory", async () => {
  vi.stubEnv("NODE_ENV", "production");
  const directory = join(root, "data");
  expect(await collectWarnings({ directory })).toEqual([]);
  expect(await collectWarnings({ directory: "data" })).toEqual([
    [{ directory }, expect.stringContaining("use an absolute path")],
  ]);
});

it("grows to three nodes with its data, as the operations guide describes", async () => {
  vi.stubEnv("NODE_ENV", "production");
  const [directory, cluster] = [join(root, "single"), "shop"];
  {
    await using node = await startNode(counter, { directory });
    await node.commands.add({ by: 5 });
  }
  const authority = await createAuthority({ cluster });
  const members = [];
  for (const id of [1, 2, 3]) members.push({ id, address: `127.0.0.1:${await reservePort()}` });
  const hosts: StartOptions[] = [];
  for (const { id } of members) {
    const own = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
    const credentials = { ...own, authorities: authority.certificate };
    hosts.push({ id, cluster, members, credentials, directory: join(root, `node-${id}`) });
  }
  await expect(startNode(counter, { ...hosts[0], directory })).rejects.toThrow(
    /data of a single node.*restoreNode\(\).*Grow from one node to three/,
  );

  {
    await using node = await startNode(counter, { directory, worker: false });
    await node.backup("shop.backup");
  }
  // The application's own folder does not prevent a restore.
  mkdirSync(join(root, "node-1", "files"), { recursive: true });
  for (const options of hosts) await restoreNode(counter, "shop.backup", options);
  await expect(startNode(counter, { directory: join(root, "node-1") })).rejects.toThrow(
    "also set OCTOPII_ID",
  );
  const nodes = await Promise.all(hosts.map((options) => startNode(counter, options)));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const [index, node] of nodes.entries())
    expect(await node.commands.add({ by: 1 }, { timeoutMs: 25_000 })).toBe(6 + index);
});
