import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { connect } from "@octopii/core";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { createCertificates } from "../src/certificates.ts";

const resolve = (path: string) => fileURLToPath(new URL(path, import.meta.url));

export const eventually = <Value>(read: () => Value) =>
  expect.poll(read, { timeout: 90_000, interval: 200 });

/** Runs programs in a temporary directory. All processes end with the test. */
export async function createWorkspace() {
  const cwd = mkdtempSync(join(tmpdir(), "octopii-distributed-log-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const [basePort, ...ports] = await reservePorts(5);
  const env = { ...process.env, BASE_PORT: String(basePort) };

  function run(file: string, ...args: string[]) {
    const program = resolve(`../src/${file}.ts`);
    const child = spawn(process.execPath, [program, ...args], { cwd, env });
    const exitCode = once(child, "close").then(() => child.exitCode);
    const lines: string[] = [];
    const errors: string[] = [];
    createInterface(child.stdout).on("line", (line) => lines.push(line));
    createInterface(child.stderr).on("line", (line) => errors.push(line));
    const kill = async () => {
      child.kill("SIGKILL");
      await exitCode;
    };
    onTestFinished(kill);
    onTestFailed(() => console.error(file, ...args, errors.slice(-10)));
    return { child, lines, errors, exitCode, kill };
  }

  return { cwd, ports, run };
}

/** Starts three nodes that a test can stop one by one. */
export async function startCluster() {
  const { cwd, ports, run } = await createWorkspace();
  await createCertificates(join(cwd, "certificates"));
  const nodes = new Map<number, ReturnType<typeof run>>();
  function getNode(id: number) {
    const node = nodes.get(id);
    if (node === undefined) throw new Error(`Node ${id} was never started.`);
    return node;
  }
  async function start(id: number, size = 3) {
    nodes.set(id, run("main", String(id), String(size)));
    await eventually(() => getNode(id).lines).toContain(`Node ${id} is ready`);
  }
  async function wipe(id: number) {
    await getNode(id).kill();
    rmSync(join(cwd, `data/${id}`), { recursive: true });
    await start(id);
  }

  await Promise.all([1, 2, 3].map((id) => start(id)));
  const addresses = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const client = await connect({ addresses, certificates: join(cwd, "certificates/client") });
  onTestFinished(() => client.close());
  return { client, run, getNode, start, wipe };
}
