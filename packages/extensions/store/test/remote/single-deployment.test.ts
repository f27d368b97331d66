import { existsSync } from "node:fs";
import { mkdtemp, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { reservePort } from "../../../../../tools/suite/reserve-ports.js";
import { restoreNode, type StartOptions, startNode } from "../../src/index.js";
import { defineCounter } from "./support.js";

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
  for (const options of hosts) await restoreNode(counter, "shop.backup", options);
  await expect(startNode(counter, { directory: join(root, "node-1") })).rejects.toThrow(
    "also set OCTOPII_ID",
  );
  const nodes = await Promise.all(hosts.map((options) => startNode(counter, options)));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const [index, node] of nodes.entries())
    expect(await node.commands.add({ by: 1 }, { timeoutMs: 25_000 })).toBe(6 + index);
});
