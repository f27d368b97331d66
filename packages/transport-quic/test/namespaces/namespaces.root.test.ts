import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, expect, it } from "vitest";
import { createCluster, getNodeOptions, until } from "../support.ts";

const script = fileURLToPath(new URL("./peer.ts", import.meta.url));
const [near, far] = [`octopii-${process.pid}-a`, `octopii-${process.pid}-b`];
// Link names are limited to 15 characters.
const [nearLink, farLink] = [`oa${process.pid}`, `ob${process.pid}`];
const children: ChildProcess[] = [];
const directory = mkdtempSync(join(tmpdir(), "octopii-namespaces-"));

const ip = (...args: string[]) => spawnSync("ip", args, { encoding: "utf8" });

afterEach(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
  for (const namespace of [near, far]) ip("netns", "del", namespace);
  rmSync(directory, { recursive: true, force: true });
});

/**
 * Creates two namespaces joined by a veth pair. Returns the error if the machine does not allow it.
 */
function createNamespaces(): string | null {
  const steps = [
    ["netns", "add", near],
    ["netns", "add", far],
    ["link", "add", nearLink, "netns", near, "type", "veth", "peer", "name", farLink, "netns", far],
    ["-n", near, "addr", "add", "10.213.0.1/24", "dev", nearLink],
    ["-n", far, "addr", "add", "10.213.0.2/24", "dev", farLink],
    ["-n", near, "link", "set", nearLink, "up"],
    ["-n", far, "link", "set", farLink, "up"],
  ];
  for (const step of steps) {
    const { status, error, stderr } = ip(...step);
    if (status !== 0) return `ip ${step.join(" ")}: ${error?.message ?? stderr}`;
  }
  return null;
}

/** Starts a peer in a namespace and collects its output lines. */
async function start(
  namespace: string,
  role: "listen" | "dial",
  id: number,
): Promise<{ readonly output: string[] }> {
  const file = join(directory, `${id}.json`);
  writeFileSync(file, JSON.stringify((await getNodeOptions(await cluster, id)).credentials), {
    mode: 0o600,
  });
  const args = [
    "netns",
    "exec",
    namespace,
    process.execPath,
    script,
    role,
    "10.213.0.1:7400",
    file,
  ];
  const child = spawn("ip", args, { stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  const output: string[] = [];
  child.stdout
    .setEncoding("utf8")
    .on("data", (text: string) => output.push(...text.split("\n").filter(Boolean)));
  return { output };
}

const cluster = createCluster();

it("survives a brief link outage, detects a long one, and reconnects", async ({ skip }) => {
  const problem = createNamespaces();
  if (problem !== null) {
    expect(problem).toMatch(/^ip /);
    skip(`Network namespaces need Linux, root and ip: ${problem}`);
  }
  const listener = await start(near, "listen", 1);
  await until(() => listener.output.includes("listening"), 15_000);
  const { output } = await start(far, "dial", 2);
  const echoes = () => output.filter((line) => line.startsWith("echo")).length;
  await until(() => echoes() >= 3, 15_000);

  ip("-n", near, "link", "set", nearLink, "down");
  await new Promise((resolve) => setTimeout(resolve, 400));
  const before = echoes();
  ip("-n", near, "link", "set", nearLink, "up");
  await until(() => echoes() > before + 2);
  expect(output.filter((line) => line === "connected")).toHaveLength(1);

  // With its own link down, every send fails, which counts as packet loss.
  ip("-n", far, "link", "set", farLink, "down");
  await until(() => output.includes("closed by timeout"));
  const afterwards = echoes();
  ip("-n", far, "link", "set", farLink, "up");
  await until(() => echoes() > afterwards + 2, 15_000);
  expect(output.filter((line) => line === "connected")).toHaveLength(2);
});
