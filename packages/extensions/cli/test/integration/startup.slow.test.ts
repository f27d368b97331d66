import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, it } from "vitest";
import { writeFiles } from "../../../../../tools/shared/files.ts";
import { checkBuild, program } from "../support/program.ts";

beforeAll(checkBuild);

const recordModules = `
  import { registerHooks } from "node:module";
  const urls = [];
  registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) });
  process.on("exit", () => console.error(["", ...urls, ...process.moduleLoadList].join("\\n")));`;

/** Runs a command with `directory` as its temporary directory. Its stderr lists the modules. */
function runIn(directory: string, ...args: string[]) {
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, TMPDIR: directory };
  const preload = `--import=data:text/javascript,${encodeURIComponent(recordModules)}`;
  const options = { cwd: directory, env, encoding: "utf8", timeout: 100_000 } as const;
  return spawnSync(process.execPath, [preload, program, ...args], options);
}

const listPackages = (modules: string) => new Set(modules.match(/[\w-]+(?=\/dist\/)/g));
const countCached = (directory: string) =>
  readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    .length;

it("loads no other package for the help", () => {
  const { stdout, stderr } = runIn(createTestDirectory(), "--help");
  expect(stdout).toMatch(/^ +status +Show the status/m);
  expect(listPackages(stderr)).toEqual(new Set(["cli"]));
});

it("loads only a client for the status", async () => {
  const { root, addresses, issueClient } = await createRealCluster({ size: 1 });
  const { certificate, privateKey, authorities } = await issueClient();
  const files = { certificate: "client.pem", privateKey: "client.key", authorities: "ca.pem" };
  writeFiles(root, [
    [files.certificate, certificate],
    [files.privateKey, privateKey],
    [files.authorities, authorities],
    ["client.json", JSON.stringify({ cluster: "test", addresses, transport: "tcp", ...files })],
  ]);
  const { stderr } = runIn(root, "status", "--config", "client.json");
  const loaded = listPackages(stderr);
  expect(loaded, stderr).toContain("transport-tcp");
  const unneeded = new Set(["backup", "coordination", "http", "runtime", "shipping-lane", "store"]);
  expect(loaded.intersection(unneeded)).toEqual(new Set());
  expect(stderr).not.toContain("undici");
});

it("caches compiled code, except for a node, which does not load undici either", () => {
  const directory = createTestDirectory();
  expect(runIn(directory, "node", "--help").stderr).not.toContain("undici");
  expect(countCached(directory)).toBe(0);
  runIn(directory, "--version");
  expect(countCached(directory)).toBeGreaterThan(0);
});

it("does not create a mistyped temporary directory for its cache", () => {
  const missing = join(createTestDirectory(), "missing");
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, TMPDIR: missing };
  expect(spawnSync(process.execPath, [program, "--version"], { env }).status).toBe(0);
  expect(existsSync(missing)).toBe(false);
});

it("does not use a cache that other users can write", () => {
  const directory = createTestDirectory();
  const cache = join(directory, `octopii-compile-cache-${process.getuid?.()}`);
  mkdirSync(cache);
  chmodSync(cache, 0o777);
  expect(runIn(directory, "--version").status).toBe(0);
  expect(countCached(directory)).toBe(0);
});
