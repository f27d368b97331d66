// Runs the guides' code for NestJS, Jest and Fastify in projects that install the packed packages.
// Also tests pm2, and the package managers, settings and error messages of the install page.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { parseCodeBlocks } from "../../docs/code-blocks.ts";
import { readText, writeFiles } from "../../shared/files.ts";
import { isRegistryReachable, registryEnv } from "../../shared/registry.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { createToolEnvironment, run, runStep } from "../../shared/run.ts";
import { readJson } from "../../shared/workspace.ts";
import { selectPackages, vendorPackages } from "../vendor-packages.ts";
import { nestFiles } from "./nestjs-project.ts";
import { editFile } from "./template-project.ts";

const timeout = 600_000;
const env = { NODE_ENV: undefined, ...registryEnv };
const root = createSuiteDirectory();
const isOffline = !(await isRegistryReachable());

beforeEach(({ skip }) => skip(isOffline, "The npm registry is unreachable."));

function runToEnd(cwd: string, line: string, added = {}): Promise<string> {
  const [command = "", ...args] = line.split(" ");
  return runStep({ cwd, env: { ...env, ...added }, timeoutMs: timeout }, command, ...args);
}

/** Returns the code block of the install page that contains `text`. */
function findInstallBlock(text: string): string {
  const block = parseCodeBlocks("docs/install.md").find(({ code }) => code.includes(text));
  return block?.code ?? expect.fail(`docs/install.md has no code block with ${text}.`);
}

/** Writes each object as JSON. */
function writeProject(project: string, files: Record<string, string | object>): void {
  for (const [name, content] of Object.entries(files))
    writeFiles(project, [[name, typeof content === "string" ? content : JSON.stringify(content)]]);
}

/** Writes the guide's files that match `files`, and installs our packages and the `others`. */
async function install(project: string, files: RegExp, dependencies: string[], others: string) {
  for (const { name, code } of parseCodeBlocks("docs/store/frameworks.md"))
    if (name !== undefined && files.test(name)) writeFiles(project, [[name, code]]);
  vendorPackages(project, selectPackages(project, { dependencies }));
  await runToEnd(project, `pnpm add --ignore-scripts --prefer-offline ${others}`);
}

async function startServer(project: string, script: string) {
  const [port] = await reservePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const variables = { NODE_ENV: "production", OCTOPII_DIRECTORY: join(project, "data") };
  const child = spawn(process.execPath, [script], {
    cwd: project,
    env: { ...createToolEnvironment(), ...variables, HOST: "127.0.0.1", PORT: String(port) },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const)
    child[name].on("data", (chunk) => {
      output[name] += chunk;
      console.log(String(chunk).trimEnd());
    });
  await vi.waitFor(async () => (await fetch(url)).text(), { timeout: 60_000, interval: 200 });
  const headers = { "content-type": "application/json" };
  return {
    output,
    variables,
    get: (path: string) => fetch(url + path),
    post: (path: string, body: string) => fetch(url + path, { method: "POST", headers, body }),
    async stop(expectedStderr = /^$/) {
      child.kill("SIGTERM");
      await closed;
      // A process that exits with an open node prints a warning.
      expect(output.stderr).toMatch(expectedStderr);
    },
  };
}

describe("NestJS", { timeout }, () => {
  const project = join(root, "nest");

  beforeAll(async () => {
    if (isOffline) return;
    await runToEnd(root, "pnpm dlx @nestjs/cli@11 new nest --skip-install --skip-git -p pnpm");
    const settings = JSON.parse(findInstallBlock("transformIgnorePatterns"));
    const manifest = readJson<{ jest: object; devDependencies: object }>(
      join(project, "package.json"),
    );
    const tools = Object.entries(manifest.devDependencies);
    manifest.devDependencies = Object.fromEntries(
      tools.filter(([name]) => !/eslint|prettier/.test(name)),
    );
    Object.assign(manifest.jest, settings);
    writeFileSync(join(project, "package.json"), JSON.stringify(manifest));
    const e2e = join(project, "test/jest-e2e.json");
    writeFileSync(e2e, JSON.stringify({ ...readJson<object>(e2e), ...settings }));
    const names = ["store", "http", "live", "coordination", "testing"];
    const loads = names.map(
      (name) => `it("loads ${name}", () => void require("@octopii/${name}"));`,
    );
    writeFileSync(join(project, "src/load.spec.ts"), loads.join("\n"));
    writeProject(project, nestFiles);
    await install(project, /^src\//, [...names, "cli"], "class-validator class-transformer");
  }, timeout);

  it("passes the guide's Jest tests", async () => {
    const jest =
      "node node_modules/jest/bin/jest.js -i --testTimeout=120000 --cacheDirectory=../cache";
    expect(await runToEnd(project, jest)).toContain("7 passed");
    expect(await runToEnd(project, `${jest} --config test/jest-e2e.json`)).toContain("2 passed");
  });

  it("stores nested DTOs, checks a deploy, and finishes a job before its service ends", async () => {
    const slowService = `onModuleDestroy() { console.log("Mail closed"); }
      async send(email: string) {
        console.log("Mail started");
        await new Promise((resolve) => process.once("SIGTERM", () => setTimeout(resolve, 300)));`;
    editFile(join(project, "src/mail.module.ts"), "async send(email: string) {", slowService);
    await runToEnd(project, "npm run build");
    const order = { id: "1", email: "ada@example.com", lines: [{ sku: "tea", quantity: 2 }] };
    const first = await startServer(project, "dist/main.js");
    expect((await first.post("/orders", JSON.stringify(order))).status).toBe(201);
    expect((await first.post("/orders", "{")).status).toBe(400);
    expect((await first.post("/orders", " ".repeat(110_000))).status).toBe(413);
    await expect.poll(() => first.output.stdout).toContain("Mail started");
    await first.stop();
    expect(first.output.stdout).toContain("Mail to ada@example.com\nMail closed");

    const second = await startServer(project, "dist/main.js");
    expect(await (await second.get("/orders/1")).json()).toEqual(order);
    const check = "npx octopii schema check dist/shop.js";
    expect(await runToEnd(project, check, second.variables)).toMatch(/orders +1 .*Safe to/s);
    // The schema check read a backup, so the only line is the audit record of that.
    await second.stop(/^.* audit=true operation=backup .*\n$/);
    expect(second.output.stdout).not.toContain("Mail started");
  });
});

it("serves Fastify's routes, and stops with a live query open", { timeout }, async () => {
  const project = join(root, "fastify");
  await install(
    project,
    /^(lib\/store|server)\.ts$/,
    ["store", "http"],
    "fastify@5 typescript@5 @types/node@26",
  );
  const options = "--strict --skipLibCheck --module nodenext --noEmit --allowImportingTsExtensions";
  await runToEnd(project, `npx tsc ${options} server.ts`);
  const server = await startServer(project, "server.ts");
  const live = await server.get("/stock/tea/live");
  let events = "";
  const sink = new WritableStream({
    write(chunk) {
      events += Buffer.from(chunk);
    },
  });
  const ended = live.body?.pipeTo(sink);
  expect((await server.post("/stock/tea", "{}")).status).toBe(204);
  expect((await server.post("/stock/tea", "{")).status).toBe(400);
  expect(await (await server.get("/stock/tea")).json()).toBe(10);
  await expect.poll(() => events).toContain('data: {"result":10,');
  await Promise.all([server.stop(), ended]);
});

it("keeps the state of createNode() across pm2 reload", { timeout }, async () => {
  const project = join(root, "pm2");
  const [nodePort, port] = await reservePorts(2);
  const source = `
    import { createServer } from "node:http";
    import { closeOnSignal, createNode, defineStateMachine } from "@octopii/core";
    const commands = { add: (state) => ++state.total };
    const counter = defineStateMachine({ name: "counter", state: { total: 0 }, commands, queries: {} });
    const members = [{ id: 1, address: "127.0.0.1:${nodePort}" }];
    const options = { cluster: "development", id: 1, members, directory: "data", dev: true, certificates: "tls" };
    const node = createNode(options, { stateMachine: counter.create() });
    await node.start();
    const server = createServer(async (request, response) => {
      const total = request.method === "POST" ? await counter.client(node).add() : null;
      response.setHeader("connection", "close").end(JSON.stringify({ pid: process.pid, total }));
    });
    server.listen(${port}, "127.0.0.1");
    closeOnSignal(node, { server });`;
  writeProject(project, { "package.json": {}, "app.mjs": source });
  vendorPackages(project, selectPackages(project, { dependencies: ["core"] }));
  await runToEnd(project, "pnpm add --ignore-scripts --prefer-offline pm2@6");
  const variables = {
    PM2_HOME: join(project, "home"),
    PM2_DISABLE_VERSION_CHECK: "true",
    PM2_DISCRETE_MODE: "true",
  };
  const pm2 = (args: string) =>
    runToEnd(project, `node node_modules/pm2/bin/pm2 ${args}`, variables);
  onTestFinished(async () => void (await pm2("kill")), timeout);
  const call = async (method: string) => {
    const signal = AbortSignal.timeout(10_000);
    const response = await fetch(`http://127.0.0.1:${port}`, { method, signal });
    return (await response.json()) as { pid: number; total: number | null };
  };
  const waitLimit = { timeout: 60_000, interval: 200 };
  await pm2("start app.mjs -i 1 --kill-timeout 30000");
  const { pid } = await vi.waitFor(() => call("GET"), waitLimit);
  expect(await call("POST")).toEqual({ pid, total: 1 });
  await pm2("reload app");
  await vi.waitFor(async () => expect((await call("GET")).pid).not.toBe(pid), waitLimit);
  expect((await call("POST")).total).toBe(2);
});

const counterSource = `
  import { defineStore } from "@octopii/store";
  export const counter = defineStore({ name: "counter", commands: { next: () => 42 } });`;

describe("the install page", { timeout }, () => {
  const { compilerOptions } = JSON.parse(findInstallBlock("compilerOptions"));
  const mainSource = `
    import { startNode } from "@octopii/store";
    import { counter } from "./counter.js";
    export async function main() {
      const node = await startNode(counter);
      const result: number = await node.commands.next();
      await node.close();
      return result;
    }`;
  const testSource = `
    import { testStore } from "@octopii/store/testing";
    import { counter } from "./counter.js";
    import { main } from "./main";
    it("runs a node", async () => expect(await main()).toBe(42), 120_000);
    it("runs a test store", async () => {
      const store = await testStore(counter);
      expect(await store.commands.next()).toBe(42);
      await store.close();
    }, 120_000);`;

  async function createProject(name: string, tools: string): Promise<string> {
    const project = join(root, name);
    writeProject(project, {
      "package.json": {},
      "counter.ts": counterSource,
      "main.ts": mainSource,
    });
    vendorPackages(project, selectPackages(project, { dependencies: ["store", "testing"] }));
    await runToEnd(project, `pnpm add --ignore-scripts --prefer-offline @types/node@26 ${tools}`);
    return project;
  }

  /** Expects a command to print the whole line of the page that contains each keyword. */
  async function expectErrors(project: string, command: string, ...keywords: string[]) {
    const [program = "", ...args] = command.split(" ");
    const { output } = await run(program, args, { cwd: project, env, timeoutMs: timeout });
    for (const keyword of keywords) {
      const lines = findInstallBlock(keyword).split("\n");
      expect.soft(output).toContain(lines.find((line) => line.includes(keyword)));
    }
  }

  it("quotes the errors of a CommonJS project, and has settings that fix them", async () => {
    const project = await createProject("commonjs", "typescript@5.8");
    const tsc = "node node_modules/typescript/bin/tsc";
    writeProject(project, { "await.ts": "export const one = await 1;" });
    const check = `${tsc} --noEmit --skipLibCheck --target es2022 counter.ts await.ts --module`;
    await expectErrors(project, `${check} commonjs`, "TS2307");
    await expectErrors(project, `${check} node16`, "TS1479", "TS1309");
    symlinkSync(join(repositoryRoot, "tools/node_modules/tsx"), join(project, "node_modules/tsx"));
    await expectErrors(project, "node node_modules/tsx/dist/cli.mjs await.ts", "Top-level await");
    rmSync(join(project, "await.ts"));

    writeProject(project, {
      "tsconfig.json": { compilerOptions },
      "start.js": `require("./main.js").main().then(console.log);`,
    });
    const newest = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
    for (const compiler of [tsc, `node ${newest}`]) {
      await runToEnd(project, `${compiler} --strict`);
      expect(readText(project, "main.js")).toContain('require("@octopii/store")');
      expect(await runToEnd(project, "node start.js")).toMatch(/^42$/m);
    }
  });

  it.for([
    ["jest@29 typescript@5.8", ["unexpected token", "outside a module"]],
    ["jest@30 typescript@6", ["Must use import"]],
  ] as const)(
    "quotes the errors of %s, and has settings that fix them",
    async ([tools, errors]) => {
      const project = await createProject(
        tools.replace(/\W/g, "-"),
        `${tools} ts-jest @types/jest`,
      );
      const options = "-i --cacheDirectory=../cache";
      writeProject(project, {
        "tsconfig.json": { compilerOptions: { ...compilerOptions, types: ["node", "jest"] } },
        "main.test.ts": testSource,
      });
      await expectErrors(project, `npx jest ${options} --preset=ts-jest`, ...errors);
      writeProject(project, { "jest.config.json": findInstallBlock("transformIgnorePatterns") });
      expect(await runToEnd(project, `npx jest ${options}`)).toContain("2 passed");

      rmSync(join(project, "jest.config.json"));
      writeProject(project, {
        "package.json": { type: "module" },
        "jest.config.js": findInstallBlock("default-esm"),
      });
      const command = findInstallBlock("NODE_OPTIONS").trim();
      expect(await runToEnd(project, `env ${command} ${options}`)).toContain("2 passed");
    },
  );
});

describe("install-into", { timeout }, () => {
  const source = `${counterSource}
    import { collectMetrics } from "@octopii/http";
    import { startNode } from "@octopii/store";
    import { register } from "prom-client";
    const node = await startNode(counter);
    const collector = collectMetrics(node);
    await node.commands.next();
    console.log(await register.metrics());
    collector.close();
    await node.close();`;
  const installInto = (args: string, added = {}) =>
    runToEnd(repositoryRoot, `node tools/install/install-into.ts ${args}`, added);
  const expectMetrics = (output: string) => {
    expect(output).toMatch(/^octopii_node_running\{.*\} 1$/m);
    expect(output).toMatch(/^octopii_\w+_bucket\{.*\} [1-9]/m);
  };

  it.for(["14.0.0", "15.0.0"])("shares the application's prom-client %s", async (version) => {
    const project = join(root, `metrics-${version}`);
    const dependencies = { "prom-client": version };
    writeProject(project, { "package.json": { dependencies }, "main.mjs": source });
    await installInto(`${project} store http`);
    expectMetrics(await runToEnd(project, "node main.mjs"));
  });

  it.for(["yarn@1", "@yarnpkg/cli-dist@4"])("installs and updates with %s", async (yarn) => {
    const home = mkdtempSync(join(root, "yarn-"));
    await runToEnd(home, `npm install --global --ignore-scripts --prefix=${home} ${yarn}`);
    const url = (await runToEnd(home, "npm config get registry --silent")).trim();
    const variables = {
      CI: "true",
      PATH: [join(home, "bin"), createToolEnvironment().PATH].join(delimiter),
      YARN_CACHE_FOLDER: join(home, "cache"),
      YARN_GLOBAL_FOLDER: join(home, "global"),
      [yarn === "yarn@1" ? "YARN_REGISTRY" : "YARN_NPM_REGISTRY_SERVER"]: url,
    };
    const project = join(home, "project");
    await installInto(`${project} store --yarn`, variables);
    // The store names `testing` as a peer once the project has it, so its tarball is replaced.
    await installInto(`${project} http testing cli`, variables);
    expect(readText(project, "yarn.lock")).toContain("@octopii/http@file:");
    writeProject(project, { "main.mjs": source });
    expectMetrics(await runToEnd(project, "yarn node main.mjs", variables));
    expect(await runToEnd(project, "yarn octopii --help", variables)).toContain("Usage:");
  });
});
