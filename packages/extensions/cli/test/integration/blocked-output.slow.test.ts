import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, openSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { octopii } from "../support/in-process.ts";
import { checkBuild, eventually, program } from "../support/program.ts";
import { createSingleNode } from "../support/single-node.ts";

const directory = temporaryDirectory();
beforeAll(checkBuild);

/** Opens a full pipe that is never read. */
function openFullPipe(): number {
  const path = join(directory, "pipe");
  execFileSync("mkfifo", [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(pipe));
  expect(() => {
    for (;;) writeSync(pipe, "x");
  }).toThrow("EAGAIN");
  return pipe;
}

/** Starts a command whose stdout is `pipe`, and optionally its stderr too. */
function startBlocked(args: readonly string[], pipe: number, stderr: number | "pipe" = "pipe") {
  const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", pipe, stderr] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const run = { child, stderr: "", ended: once(child, "close") };
  child.stderr?.on("data", (text) => {
    run.stderr += text;
  });
  return run;
}

describe("blocked output", { timeout: 120_000 }, () => {
  beforeEach(({ skip }) =>
    skip(process.platform === "win32", "Windows has no named pipes in the file system."),
  );

  it("delays neither a timeout nor SIGTERM, and SIGHUP does not stop the node", async () => {
    const pipe = openFullPipe();
    const { client, port, configure } = await createSingleNode(directory);
    writeFileSync(join(directory, "client.pem"), client.certificate);
    writeFileSync(join(directory, "client.key"), client.privateKey);
    const config = ["--config", join(directory, "client.json")] as const;
    const files = {
      certificate: "client.pem",
      privateKey: "client.key",
      authorities: "authority.pem",
    };
    const addresses = [`127.0.0.1:${port}`];
    writeFileSync(config[1], JSON.stringify({ cluster: "lone", addresses, ...files }));
    const put = async () => (await octopii("kv", "put", "a", "1", ...config)).code === 0;

    const node = startBlocked(["node", "--config", configure("node", {})], pipe, pipe);
    await eventually(put, "the node accepts a write");
    node.child.kill("SIGHUP");

    const watch = startBlocked(["kv", "watch", "", ...config], pipe);
    await eventually(() => watch.stderr.includes("Watching"), "the watch has started");
    // Starting the next process makes the shared pipe blocking, just before the watch writes.
    watch.child.kill("SIGSTOP");
    expect(await put()).toBe(true);
    const get = startBlocked(["kv", "get", "a", "--timeout", "3", ...config], pipe);
    watch.child.kill("SIGCONT");
    expect(await get.ended).toEqual([1, null]);
    expect(get.stderr).toContain("stdout was blocked for 3 s");
    expect(watch.child.exitCode).toBeNull();
    watch.child.kill("SIGTERM");
    expect(await watch.ended).toEqual([1, null]);

    node.child.kill("SIGTERM");
    expect(await node.ended).toEqual([0, null]);
  });
});
