import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../packages/core/src/client/index.ts";
import { loadExample } from "./load-example.ts";

const applicationProbes = `
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
const probes = {
  add: () => addVisit("home").catch(String),
  warmUp: () => addVisit("other").catch(() => sleep(100).then(probes.warmUp)),
  block() {
    const wait = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    writeFileSync("blocked", "");
    wait(5000);
    while (!existsSync("released")) wait(20);
  },
  crash: () => new BroadcastChannel("crash").postMessage(null),
};
process.on("message", async (name) => process.send([await probes[name]()]));`;
const threadProbe = `
new BroadcastChannel("crash").onmessage = () => { throw new Error("A bug in the worker."); };`;

async function call(child: ChildProcess, probe: string): Promise<unknown> {
  child.send(probe);
  const [[result]] = await once(child, "message");
  return result;
}

/** Returns the exit code and everything that the process wrote to stderr. */
async function waitForExit(child: ChildProcess) {
  const [[code], stderr] = await Promise.all([
    once(child, "exit"),
    child.stderr && text(child.stderr),
  ]);
  return { code, stderr };
}

it.for(["store", "core"])(
  "keeps a %s node leading while its application blocks for 5 s, and survives its crash",
  { timeout: 120_000 },
  async (kind) => {
    const cluster = await createRealCluster();
    const client = { addresses: cluster.addresses, credentials: await cluster.issueClient() };
    const example = loadExample("docs/build/recipes.md", `// ${kind}-app.ts`, {
      "const options = ": "const options = JSON.parse(process.argv[2]); // ",
      '{ addresses, certificates: "client-tls" }': JSON.stringify(client),
    });
    const script = join(example.directory, example.file);
    appendFileSync(script, applicationProbes);
    appendFileSync(join(example.directory, `${kind}-thread.ts`), threadProbe);
    const start = async (id: number) => {
      const settings = { cwd: cluster.root, stdio: "pipe" as const };
      const child = await cluster.fork(pathToFileURL(script), id, {}, settings);
      await call(child, "warmUp");
      return child;
    };
    const children = await Promise.all([1, 2, 3].map(start));
    const observer = await connect(client);
    onTestFinished(() => observer.close());
    const readStatus = () => observer.status(cluster.addresses[0] as string);
    const { leaderId, term } = await readStatus();
    const leader = children[Number(leaderId) - 1] as ChildProcess;
    const follower = children[Number(leaderId) % 3] as ChildProcess;

    const blocking = call(leader, "block");
    await vi.waitUntil(() => existsSync(join(cluster.root, "blocked")), 30_000);
    expect(await call(follower, "add")).toBe(1);
    writeFileSync(join(cluster.root, "released"), "");
    await blocking;
    expect(await call(leader, "add")).toBe(2);
    expect(await readStatus()).toMatchObject({ leaderId, term });

    leader.send("crash");
    expect(await waitForExit(leader)).toEqual({
      code: 1,
      stderr: expect.stringContaining("A bug in the worker."),
    });
    const restarted = await start(Number(leaderId));
    expect(await call(restarted, "add")).toBe(3);

    restarted.kill("SIGTERM");
    expect(await waitForExit(restarted)).toEqual({
      code: 0,
      stderr: expect.not.stringContaining("close()"),
    });
  },
);
