import assert from "node:assert/strict";
import { once } from "node:events";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
} from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { run } from "../../shared/run.js";
import { etcd } from "./fixture/module/etcd.js";
import { serveEtcd } from "./fixture/server/serve-etcd.js";
import { defineStore, startNode } from "./fixture/store.js";
import { downloadModules, goCache, goModule, runGo } from "./go-module.js";
import { type PartContext, runProgram } from "./part.js";

const testPackage = "./pkg/storage/etcd3";
const testsTimeoutMs = 20 * 60_000;

/**
 * Runs the tests of Kubernetes' etcd storage layer, in a copy of their module that gets its servers
 * from us. A test that does not pass runs again, unchanged, and must not pass on etcd either.
 */
export async function runStorage({ directory, check, note, skip }: PartContext): Promise<void> {
  let problem = await downloadModules();
  if (problem !== null) return skip(problem);
  const original = (await runGo(goModule, "list", "-m", "-f={{.Dir}}", "k8s.io/apiserver")).trim();
  const copy = await copyModule(original);
  problem = await downloadModules(copy);
  if (problem !== null) return skip(problem);

  const program = await buildTests(copy, "storage-octopii.test");
  const names = (await runProgram(program, ["-test.list=^Test"])).match(/^Test\w+$/gm) ?? [];
  assert.ok(names.length > 0, "The module has no tests.");
  const launcher = createServer((socket) => void serveTest(socket, directory));
  await once(launcher.listen(0, "127.0.0.1"), "listening");
  const env = { OCTOPII_LAUNCHER: `127.0.0.1:${(launcher.address() as AddressInfo).port}` };
  const ours = await runTests(program, names, env);
  // The compactor's tests allow 100 ms for two writes, which a cold or busy node can exceed.
  for (const name of names.filter((name) => ours.readOutput(name).includes(": No waiters")))
    for (let attempt = 0; attempt < 3 && ours.others.includes(name); attempt++) {
      note(`${name} exceeded its 100 ms deadline, so it runs again`);
      if (!(await runTests(program, [name], env)).passed.includes(name)) continue;
      ours.passed.push(name);
      ours.others = ours.others.filter((other) => other !== name);
    }
  launcher.close();

  const suspects = names.filter(
    (name) => !ours.passed.includes(name) || ours.others.some((other) => isPartOf(other, name)),
  );
  const onEtcd =
    suspects.length === 0
      ? undefined
      : await runTests(await buildTests(original, "storage-etcd.test"), suspects);
  for (const name of names) {
    if (suspects.includes(name)) {
      assert.ok(
        onEtcd?.passed.includes(name) || onEtcd?.others.includes(name),
        onEtcd?.readOutput(name),
      );
      note(`${name} does not pass completely, so it was compared with etcd`);
    }
    const missing = (onEtcd?.passed ?? []).filter(
      (test) => isPartOf(test, name) && !ours.passed.includes(test),
    );
    await check(name, async () =>
      assert.ok(
        missing.length === 0,
        `Only etcd passes ${missing.join(", ")}.\n${ours.readOutput(name)}`,
      ),
    );
  }
  note(`${ours.passed.length} tests and subtests passed, ${ours.others.length} did not`);
}

const isPartOf = (test: string, name: string): boolean => test.split("/")[0] === name;

/** Go neither changes nor overlays files in its module cache. A fixed path keeps builds cached. */
async function copyModule(original: string): Promise<string> {
  const copy = join(goCache, "apiserver");
  rmSync(copy, { recursive: true, force: true });
  mkdirSync(goCache, { recursive: true });
  cpSync(original, copy, { recursive: true });
  // Go's module cache is read-only, and so is the copy.
  for (const path of [".", ...readdirSync(copy, { recursive: true, encoding: "utf8" })])
    chmodSync(join(copy, path), 0o755);
  const file = "testserver/test_server.go";
  copyFileSync(join(goModule, file), join(copy, testPackage, file));
  return copy;
}

async function buildTests(module: string, name: string): Promise<string> {
  const program = join(goCache, name);
  await runGo(module, "test", "-c", "-vet=off", "-o", program, testPackage);
  return program;
}

/** Returns the tests and subtests that passed, and those that failed or were skipped. */
async function runTests(program: string, names: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const args = ["-test.v", `-test.run=^(${names.join("|")})$`];
  const { output } = await run(program, args, {
    output: "capture",
    timeoutMs: testsTimeoutMs,
    env,
  });
  const list = (pattern: RegExp) => [...output.matchAll(pattern)].map(([, name]) => name as string);
  return {
    passed: list(/^ *--- PASS: (\S+)/gm),
    others: list(/^ *--- (?:FAIL|SKIP): (\S+)/gm),
    /** Returns the end of one test's output, or of all output if the test did not start. */
    readOutput: (name: string) =>
      (
        output.split(/^=== RUN +(?=\w+$)/m).find((part) => part.startsWith(`${name}\n`)) ?? output
      ).slice(-5_000),
  };
}

/** Reads a progress interval, replies with the URL of a new node, and closes it with the socket. */
async function serveTest(socket: Socket, directory: string): Promise<void> {
  const closed = new Promise((resolve) => socket.on("error", resolve).on("close", resolve));
  const [line] = await once(socket, "data");
  const node = await startNode(defineStore({ name: "etcd", include: [etcd] }), {
    directory: mkdtempSync(join(directory, "node")),
    listenAddress: "127.0.0.1:0",
  });
  const server = await serveEtcd(node, 0, Number(String(line)));
  socket.write(`${server.url}\n`);
  await closed;
  server.close();
  await node.close();
}
