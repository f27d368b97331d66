import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.js";
import { checkBuild, program, type Run, start } from "../support/program.js";
import { createSingleNode } from "../support/single-node.js";

const root = temporaryDirectory();

beforeAll(checkBuild);

/** Starts a node, and then blocks its whole thread pool in system calls, as a hung disk does. */
async function startAndHang(name: string, closeTimeoutMs: number): Promise<Run> {
  const node = await createSingleNode(join(root, name));
  const fifo = join(node.directory, "fifo");
  execFileSync("mkfifo", [fifo]);
  const preload = `import { open } from "node:fs";
    process.on("SIGUSR2", () => {
      for (let i = 0; i < 1024; i++) open(${JSON.stringify(fifo)}, () => {});
      console.error("Disk hung");
    });`;
  const run = start(["node", "--config", node.configure("node", { closeTimeoutMs })], null, [
    process.execPath,
    `--import=data:text/javascript,${encodeURIComponent(preload)}`,
    program,
  ]);
  await run.seen(/Node started/);
  run.child.kill("SIGUSR2");
  await run.seen(/Disk hung/);
  return run;
}

describe("octopii node with a hung disk", () => {
  it("reports the cause and kills itself after closeTimeoutMs", async () => {
    const { child, ended } = await startAndHang("timeout", 200);
    child.kill("SIGTERM");
    expect(await ended).toMatchObject({
      signal: "SIGKILL",
      stderr: expect.stringContaining("did not close within 200 ms"),
    });
  });

  it("ends on a second signal", async () => {
    const { child, ended } = await startAndHang("signal", 600_000);
    const repeat = setInterval(() => child.kill("SIGTERM"), 100);
    onTestFinished(() => clearInterval(repeat));
    expect((await ended).signal).toBe("SIGTERM");
  });
});
