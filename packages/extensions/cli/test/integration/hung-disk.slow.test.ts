import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { checkBuild, program, type Run, start } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

const root = temporaryDirectory();

beforeEach(({ skip }) => skip(process.platform === "win32", "It needs mkfifo."));
beforeAll(checkBuild);

/** Starts a command whose whole thread pool {@link hang} can block, as a hung disk does. */
function startHangable(directory: string, args: readonly string[]): Run {
  const fifo = join(directory, "fifo");
  execFileSync("mkfifo", [fifo]);
  const preload = `import { open } from "node:fs";
    process.on("SIGUSR2", () => {
      for (let i = 0; i < 1024; i++) open(${JSON.stringify(fifo)}, () => {});
      console.error("Disk hung");
    });`;
  return start(args, null, [
    process.execPath,
    `--import=data:text/javascript,${encodeURIComponent(preload)}`,
    program,
  ]);
}

async function hang(run: Run): Promise<void> {
  run.child.kill("SIGUSR2");
  await run.seen(/Disk hung/);
}

async function startAndHang(name: string, closeTimeoutMs: number): Promise<Run> {
  const node = await createSingleNode(join(root, name));
  const config = node.configure("node", { closeTimeoutMs });
  const run = startHangable(node.directory, ["node", "--config", config]);
  await run.seen(/Node started/);
  await hang(run);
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

describe("octopii receive with a hung disk", { timeout: 60_000 }, () => {
  it("ends a few seconds after one signal", async () => {
    const { directory, configure } = await createSingleNode(join(root, "receive"));
    const options = ["--config", configure("receiver", {}), "--directory", join(root, "inbox")];
    const receive = startHangable(directory, ["receive", "--listen", "127.0.0.1:0", ...options]);
    await receive.seen(/Listening on/);
    await hang(receive);
    receive.child.kill("SIGTERM");
    expect((await receive.ended).signal).toBe("SIGTERM");
  });
});
