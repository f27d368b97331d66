import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { describe, expect, it, onTestFinished } from "vitest";
import { inspectLinks } from "../../lint/documents.ts";
import { findReachableFiles } from "../../lint/tarball-contents.ts";
import { readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { copyStarter } from "../copy-starter.ts";
import { resolveProject } from "../install-packages.ts";
import { runYarn } from "../run-yarn.ts";
import { resolveThirdParty, selectPackages, vendorPackages } from "../vendor-packages.ts";
import { expectBodyLimit, expectPrivateOps } from "./exposure.ts";
import { cli, copyTemplate, DevProcess, readScript } from "./template-project.ts";

describe("install-into", () => {
  /** Vendors rpc and interfaces with their real manifests, and code that exports `build`. */
  function vendorRpc(project: string, names: string[], build: number): void {
    const selected = [...selectPackages(project, { dependencies: names })];
    const withCode = selected.map(([name, { pkg, field }]) => {
      const code =
        pkg.folder === "rpc" ? `export * from "@octopii/interfaces"` : `export let build=${build}`;
      const entries = [...findReachableFiles(pkg.manifest, () => "")];
      const empty = Object.fromEntries(["LICENSE", ...entries].map((path) => [path, ""]));
      const directory = createTestDirectory({ ...empty, "dist/index.js": code });
      return [name, { field, pkg: { ...pkg, directory } }] as const;
    });
    vendorPackages(project, new Map(withCode));
  }

  it.each([
    ["npm", ["--no-audit", "--no-update-notifier"], "--cache"],
    ["pnpm", ["--no-frozen-lockfile"], "--store-dir"],
  ])(
    "installs with %s, and updates a moved project, without a registry",
    { timeout: 120_000 },
    async (manager, options, cacheOption) => {
      const requests: string[] = [];
      const server = createServer((request, response) => {
        requests.push(String(request.url));
        response.writeHead(404).end();
      }).listen(0, "127.0.0.1");
      onTestFinished(() => void server.close());
      await once(server, "listening");
      const registry = `--registry=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const root = createTestDirectory();
      const installAndLoad = async (cwd: string) => {
        const run = promisify(execFile);
        const cache = `${cacheOption}=${join(root, "cache")}`;
        await run(manager, ["install", registry, cache, ...options], { cwd });
        const load = `import("@octopii/rpc").then((rpc) => console.log(String(rpc.build)))`;
        return (await run(process.execPath, ["-e", load], { cwd })).stdout;
      };

      vendorRpc(join(root, "first"), ["rpc"], 1);
      expect(await installAndLoad(join(root, "first"))).toBe("1\n");
      const installed = join(root, "first/node_modules/@octopii/rpc");
      expect(readText(installed, "package.json")).not.toContain("./src/");
      const readme = readText(installed, "README.md");
      expect(readme).toContain("](docs/parts/rpc.md)");
      expect(inspectLinks(installed, "README.md", readme)).toEqual([]);
      renameSync(join(root, "first"), join(root, "moved"));
      vendorRpc(join(root, "moved"), [], 2);
      expect(await installAndLoad(join(root, "moved"))).toBe("2\n");
      expect(readdirSync(join(root, "moved/vendor/octopii"))).toHaveLength(3);
      expect(requests.filter((url) => url.includes("octopii"))).toEqual([]);
    },
  );

  it("keeps the rest of package.json, and changes nothing on a second run", () => {
    const own = { name: "app", dependencies: { zod: "^4" }, scripts: { test: "true" } };
    const project = createTestDirectory({ "package.json": JSON.stringify(own, null, "\t") });
    const read = () => readText(project, "package.json");
    vendorRpc(project, ["@octopii/rpc"], 1);
    const first = read();
    expect(JSON.parse(first)).toMatchObject(own);
    expect(first).toContain('\n\t"name"');
    vendorRpc(project, ["rpc"], 1);
    expect(read()).toBe(first);
  });

  it.for([
    [{}, "^14.0.0 || ^15.0.0"],
    [{ dependencies: { "prom-client": "15.1.2" } }, "15.1.2"],
    [{ devDependencies: { "prom-client": "15.1.2" } }, "15.1.2"],
  ] as const)("lists only the required peers in a project with %j", ([own, range]) => {
    const project = createTestDirectory({ "package.json": JSON.stringify(own) });
    vendorRpc(project, ["http"], 1);
    const manifest = JSON.parse(readText(project, "package.json"));
    expect(resolveThirdParty(manifest.dependencies)).toEqual({ "prom-client": range });
    expect(manifest.devDependencies).toBeUndefined();
  });

  it("excludes only the binaries that Yarn cannot find, at the workspace's root", ({ skip }) => {
    skip(process.platform === "win32", "The stand-in for Yarn is a shell script.");
    const root = createTestDirectory({
      "package.json": JSON.stringify({ workspaces: ["app"], resolutions: { zod: "4" } }),
      "app/package.json": "{}",
      yarn: `#!/bin/sh
        echo "error Couldn't find any versions for @matrixai/quic-win32-x64" >&2
        echo "YN0082: @lmdb/lmdb-darwin-x64@npm:3.5.9: No candidates found"
        echo "YN0082: left-pad@npm:9: No candidates found"
        echo "YN0001: @matrixai/quic-linux-x64@npm:2.0.9: ETIMEDOUT"
        exit 1`,
    });
    chmodSync(join(root, "yarn"), 0o755);
    expect(runYarn(join(root, "app"), { PATH: root }).status).toBe(1);
    expect(JSON.parse(readText(root, "package.json")).resolutions).toEqual({
      zod: "4",
      "@lmdb/lmdb-darwin-x64": expect.stringMatching(/^link:/),
      "@matrixai/quic-win32-x64": expect.stringMatching(/^link:/),
    });
  });

  it("selects core by default, and keeps development packages out of production", () => {
    const project = createTestDirectory();
    expect(selectPackages(project, {})).toEqual(
      selectPackages(project, { dependencies: ["core"] }),
    );
    const selected = selectPackages(project, { dependencies: ["core"], devDependencies: ["cli"] });
    expect(selected.get("@octopii/raft")?.field).toBe("dependencies");
    expect(selected.get("@octopii/http")?.field).toBe("devDependencies");
    expect(() => selectPackages(project, { dependencies: ["common"] })).toThrow("Choose from");
  });

  it("detects the package manager, and rejects a directory in the checkout", () => {
    const workspace = createTestDirectory({
      "pnpm-lock.yaml": "",
      "a/package.json": "{}",
      "b/package.json": "{}",
      "b/package-lock.json": "{}",
      "c/package.json": `{ "packageManager": "yarn@4.0.0" }`,
      "d/package.json": "{}",
      "d/yarn.lock": "",
      "e/package.json": "{}",
      "e/bun.lock": "",
    });
    expect(resolveProject(join(workspace, "a")).manager).toBe("pnpm");
    expect(resolveProject(join(workspace, "b")).manager).toBe("npm");
    expect(resolveProject(join(workspace, "b"), "yarn").manager).toBe("yarn");
    expect(resolveProject(join(workspace, "c")).manager).toBe("yarn");
    expect(resolveProject(join(workspace, "d")).manager).toBe("yarn");
    expect(() => resolveProject(join(workspace, "e"))).toThrow("uses bun");
    expect(() => resolveProject(join(repositoryRoot, "app"))).toThrow("../my-app");
  });
});

describe("create-app", () => {
  const oneNode = ["--port=auto", "--http=0", "--nodes=1"];

  it("does not overwrite a project", () => {
    const directory = createTestDirectory({ "package.json": "{}" });
    expect(() => copyStarter({ directory, manager: "npm" }, "starter")).toThrow("is not empty");
  });

  it.for(["starter", "core", "nextjs"] as const)("keeps secrets of %s out of git", (name, test) => {
    const git = findProgram("git") ?? test.skip("git is not installed.");
    const cwd = createTestDirectory();
    copyStarter({ directory: cwd, manager: "npm" }, name);
    const options = { cwd, env: {}, encoding: "utf8", stdio: "pipe" } as const;
    execFileSync(git, ["init"], options);
    const secrets = [".env", ".env.production.local", "secret.env", "step-1.env", "app.secret"];
    const ignored = execFileSync(git, ["check-ignore", "package.json", ...secrets], options);
    expect(ignored.trimEnd().split("\n")).toEqual(secrets);
  });

  it.for(["starter", "core", "nextjs"] as const)("gives %s the SDK for a backup in S3", (name) => {
    const directory = createTestDirectory();
    copyStarter({ directory, manager: "npm" }, name);
    const { dependencies } = JSON.parse(readText(directory, "package.json"));
    expect(dependencies).toHaveProperty(["@aws-sdk/client-s3"]);
  });

  async function startStarter() {
    const [port, raftPort, opsPort] = await reservePorts(3);
    const env = {
      ...process.env,
      PORT: String(port),
      OCTOPII_HTTP: String(opsPort),
      OCTOPII_LISTEN_ADDRESS: `127.0.0.1:${raftPort}`,
    };
    const cwd = copyTemplate("starter");
    const server = spawn(process.execPath, ["src/server.ts"], { cwd, env });
    onTestFinished(() => void server.kill("SIGKILL"));
    const closed = once(server, "close");
    const url = `http://127.0.0.1:${port}`;
    const isListening = () => fetch(`${url}/ops/livez`).then(Boolean, () => false);
    await expect.poll(isListening, { timeout: 90_000 }).toBe(true);
    return { server, closed, url, opsUrl: `http://127.0.0.1:${opsPort}`, isListening };
  }

  it("keeps monitoring off the public port, and limits bodies", { timeout: 120_000 }, async () => {
    const { server, closed, url, opsUrl } = await startStarter();
    await expectPrivateOps(url, opsUrl);
    await expectBodyLimit(`${url}/deposits`, 1024 * 1024);
    const attach = async (size: number) => {
      const body = new FormData();
      body.append("invoice", new File([new Uint8Array(size)], "invoice.txt"));
      return (await fetch(`${url}/uploads/ann`, { method: "POST", body })).status;
    };
    expect([await attach(2e6), await attach(5e6)]).toEqual([200, 413]);
    server.kill("SIGKILL");
    await closed;
  });

  it("finishes an accepted request before it closes the node", { timeout: 120_000 }, async () => {
    const { server, closed, url, isListening } = await startStarter();
    const body = JSON.stringify({ account: "ann", amount: 1 });
    const headers = { Expect: "100-continue", "Content-Length": body.length };
    const accepted = request(`${url}/deposits`, { method: "POST", headers });
    await once(accepted, "continue");
    server.kill("SIGTERM");
    await expect.poll(isListening).toBe(false);
    const [response] = await once(accepted.end(body), "response");
    response.resume();
    expect([response.statusCode, response.headers.connection]).toEqual([200, "close"]);
    expect(await closed).toEqual([0, null]);
  });

  it("creates three nodes that survive killing one", { timeout: 120_000 }, async () => {
    const cwd = copyTemplate("starter");
    expect(readText(cwd, "package.json")).not.toMatch(/catalog:|workspace:/);
    const ports = await reservePorts(4);
    const dev = new DevProcess(cwd, [...readScript(cwd, "dev"), `--port=${ports[0]}`, "--http=0"]);
    /** Retries while the cluster has no leader, which the idempotency key makes safe. */
    const send = async (id: number, path: string, body?: object): Promise<[number, string]> => {
      const headers = { "Idempotency-Key": path + JSON.stringify(body) };
      const post = body && { method: "POST", body: JSON.stringify(body), headers };
      const response = await fetch(`http://127.0.0.1:${ports[id]}${path}`, post);
      const text = await response.text();
      return response.status === 503 ? send(id, path, body) : [response.status, text];
    };
    await dev.waitFor(/(listening.*){3}/s);
    for (const id of [1, 2, 3]) await send(id, "/deposits", { account: "ann", amount: 10 });
    process.kill(Number(/node 1\] .*listening.*process (\d+)/.exec(dev.output)?.[1]), "SIGKILL");
    const transfer = (amount: number) => send(2, "/transfers", { from: "ann", to: "bob", amount });
    expect(await transfer(3)).toEqual([200, '{"balance":7}']);
    expect(await transfer(8)).toEqual([409, '{"code":"NO_FUNDS","data":{"balance":7}}']);
    expect((await transfer(-1))[0]).toBe(400);
    expect(await send(3, "/accounts/bob")).toEqual([200, '{"deposited":0,"balance":3}']);
    expect((await send(3, "/ops/livez"))[0]).toBe(200);
    for (const _ of [1, 2, 3]) expect((await send(0, "/accounts/bob"))[0]).toBe(200);
    await dev.stop();
    expect(dev.child.exitCode).toBe(0);
  });

  it("reloads on save, also after a syntax error and an undo", { timeout: 240_000 }, async () => {
    const cwd = copyTemplate("starter");
    const dev = new DevProcess(cwd, [...readScript(cwd, "dev"), ...oneNode]);
    const path = join(cwd, "src/server.ts");
    const source = readText(path);
    const save = (text: string, expected: RegExp) => {
      dev.output = "";
      writeFileSync(path, text);
      return dev.waitFor(expected);
    };
    await dev.waitFor(/listening on/);
    await save(`${source} const = ;`, /Fix the cause, and save again/);
    await save(source.replace("listening on", "edited on"), /^(?=.*edited on).*deployed to all/s);
    await save(source, /^(?=.*listening on).*Safe to deploy.*deployed to all/s);
  });

  it("runs one node under a debugger", { timeout: 120_000 }, async () => {
    const cwd = copyTemplate("starter");
    const args = ["--inspect=0", cli, "dev", "--app=src/server.ts", "--port=auto", "--once"];
    const { stderr } = await promisify(execFile)(process.execPath, args, { cwd });
    expect(stderr).toContain("one node runs");
    const names = readdirSync(join(cwd, ".octopii/debug"));
    expect(names.filter((name) => name.startsWith("node-"))).toEqual(["node-1"]);
    expect(names).toContain(".gitignore");
  });

  it("checks a change before it deploys it", { timeout: 180_000 }, async () => {
    const cwd = copyTemplate("starter");
    const check = [cli, ...readScript(cwd, "check:deploy")];
    const runCheck = async () => (await once(spawn(process.execPath, check, { cwd }), "exit"))[0];
    const args = readScript(cwd, "dev").join(" ").replace(" --watch src", "").split(" ");
    const dev = new DevProcess(cwd, [...args, ...oneNode]);
    const path = join(cwd, "src/store.ts");
    const source = readText(path);
    const change = (fields: string) =>
      writeFileSync(path, source.replace('name: "bank",', `$& ${fields},`));
    await dev.waitFor(/listening.*process/);
    // A command waits for the first leader, which records the schema version.
    const url = /listening on (\S+)/.exec(dev.output)?.[1];
    const body = JSON.stringify({ account: "ann", amount: 1 });
    expect((await fetch(`${url}/deposits`, { method: "POST", body })).status).toBe(200);
    change("version: 2");
    expect(await runCheck()).toBe(1);
    dev.child.stdin.write("deploy\n");
    await dev.waitFor(/HARM migration.*No node was restarted/s);
    change("version: 2, migrations: { 2: { from: {}, rows: {} } }");
    expect(await runCheck()).toBe(0);
    expect(dev.output.match(/listening/g)).toHaveLength(1);
    dev.child.stdin.write("deploy\n");
    await dev.waitFor(/Safe to deploy.*deployed to all nodes/s);
    change("version: 3");
    dev.child.stdin.write("deploy force\n");
    await dev.waitFor(/(listening.*){3}/s);
  });
});
