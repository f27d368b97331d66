import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { reservePort, reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import type { ClusterJson } from "../../src/status/status-json.ts";
import { createDevDirectory, temporaryDirectory } from "../support/directories.ts";
import { checkBuild, eventually, isAlive, octopii, type Run, start } from "../support/program.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const root = temporaryDirectory();
const running: Run[] = [];

beforeAll(checkBuild);
afterEach(async () => {
  for (const { child } of running) child.kill("SIGTERM");
  await Promise.all(running.splice(0).map(({ ended }) => ended));
});

/** Starts `octopii dev` in a new directory and waits for its status table. */
async function dev(
  name: string,
  input: string | null = null,
): Promise<{ run: Run; directory: string; config: string; pids: number[] }> {
  const directory = createDevDirectory(join(root, name));
  const config = join(directory, "client.json");
  const [basePort] = await reservePorts(3);
  const run = start(["dev", "--directory", directory, `--base-port=${basePort}`], input);
  running.push(run);
  // On a busy machine, the first table may show a running node as unresponsive.
  await run.seen(/^ node +role .*\n(.*\n){3}/m);
  const pids = [...run.output.stdout.matchAll(/ (\d+) +(?:up|unresponsive)$/gm)]
    .map(([, pid]) => Number(pid))
    .slice(0, 3);
  return { run, directory, config, pids };
}

describe("octopii dev", () => {
  it("serves the other commands and leaves no process after SIGINT", async () => {
    const { run, directory, config, pids } = await dev("serve");
    expect(pids.map(isAlive)).toEqual([true, true, true]);
    // On a busy machine, an election can outlast the default timeout.
    const kv = (...args: string[]) => octopii("kv", ...args, "--config", config, "--timeout", "60");
    expect(await kv("put", "colour", "green")).toMatchObject({
      code: 0,
      stdout: "",
      stderr: "",
    });
    expect(await kv("get", "colour")).toMatchObject({
      code: 0,
      stdout: "green",
      stderr: "",
    });
    expect(await kv("keys", "--json")).toMatchObject({
      code: 0,
      stdout: '{"keys":["colour"]}\n',
      stderr: "",
    });
    expect(await kv("del", "colour")).toMatchObject({
      code: 0,
      stdout: "",
    });
    const gone = await kv("get", "colour");
    expect(gone).toMatchObject({
      code: 1,
      stdout: "",
      stderr: 'octopii: Key "colour" not found.\n',
    });
    // `status` waits only two seconds for each node, so a busy machine may need several runs.
    await vi.waitFor(async () => {
      const status = await octopii("status", "--json", "--config", config);
      const { leader, nodes } = JSON.parse(status.stdout) as ClusterJson;
      expect(status.code).toBe(0);
      expect(nodes.map(({ id, state }) => [id, state])).toEqual([1, 2, 3].map((id) => [id, "up"]));
      expect(nodes.find(({ role }) => role === "leader")?.id).toBe(leader);
    }, 60_000);
    expect(run.output.stdout).toContain(directory);
    for (const folder of ["authority", "client", "node-1", "node-2", "node-3"]) {
      expect(statSync(join(directory, folder, `${folder}.key`)).mode & 0o777).toBe(0o600);
    }

    run.child.kill("SIGINT");
    expect(await run.ended).toMatchObject({ code: 0, signal: null, stderr: "" });
    expect(pids.map(isAlive)).toEqual([false, false, false]);
    for (const id of [1, 2, 3])
      expect(readFileSync(join(directory, `node-${id}`, "log.txt"), "utf8")).toMatch(
        /Node closed node=\d\n$/,
      );
  });

  it("reads commands from a pipe", async () => {
    const commands = [
      "put greeting hello there",
      "get greeting",
      "bogus",
      "kill 9",
      "kill 1",
      "restart 1",
      "status",
      "del greeting",
      "get greeting",
      "quit",
    ];
    const { run } = await dev("piped", commands.map((line) => `${line}\n`).join(""));
    const { code, stdout, stderr } = await run.ended;
    expect(stderr).toBe("");
    expect(stdout).toMatch(/stored 11 B under "greeting" {2}[\s\S]*\n {2}hello there {2}/);
    expect(stdout).toMatch(/Unknown command "bogus"; type "help" to list the commands\./);
    expect(stdout).toMatch(/Unknown node "9"; the nodes are 1, 2, 3\./);
    expect(stdout).toMatch(/node 1.*, pid \d+, was killed by SIGKILL[\s\S]*node 1 is up, pid \d+/);
    expect(stdout).toMatch(/removed "greeting"[\s\S]*key "greeting" not found/);
    expect(stdout).toMatch(/node 3 closed cleanly/);
    expect(code).toBe(0);
  });

  it("locks its directory and reports a node that exits unexpectedly", async () => {
    const { run, directory, pids } = await dev("crash");
    const second = await octopii("dev", "--once", "--directory", directory);
    expect(second).toMatchObject({
      code: 2,
      stdout: "",
      stderr: expect.stringMatching(
        /^octopii: A cluster is already running from .*\. Stop it .*\n$/,
      ),
    });
    process.kill(pids[1] ?? 0, "SIGKILL");
    await run.seen(
      /node 2.*, pid \d+, exited unexpectedly \(SIGKILL\); last log line: .* \(log: .*node-2\/log\.txt\)/,
    );
    run.child.kill("SIGTERM");
    expect((await run.ended).code).toBe(0);
  });

  it("leaves no process after SIGKILL, and its nodes close cleanly", async () => {
    const { run, directory, pids } = await dev("orphans");
    run.child.kill("SIGKILL");
    await run.ended;
    await eventually(() => !pids.some(isAlive), "the nodes exit");
    for (const id of [1, 2, 3])
      expect(readFileSync(join(directory, `node-${id}`, "log.txt"), "utf8")).toMatch(
        /Node closed node=\d\n$/,
      );
  });

  it("prints JSON with --once and restarts the same cluster", async () => {
    const directory = join(root, "once");
    const first = await octopii(
      "dev",
      "--once",
      "--json",
      "--nodes",
      "1",
      `--base-port=${await reservePort()}`,
      "--directory",
      directory,
    );
    const second = await octopii("dev", "--once", "--json", "--directory", directory);
    const [before, after] = [first, second].map(({ stdout }) => JSON.parse(stdout) as ClusterJson);
    expect([first.code, second.code, first.stderr, second.stderr]).toEqual([0, 0, "", ""]);
    expect(before).toMatchObject({
      cluster: "dev",
      leader: 1,
      nodes: [{ id: 1, role: "leader", state: "up", lag: 0 }],
    });
    expect(after?.nodes[0]?.address).toBe(before?.nodes[0]?.address);
    expect(after?.nodes[0]?.term).toBeGreaterThan(before?.nodes[0]?.term ?? Number.NaN);
    const moved = await octopii(
      "dev",
      "--once",
      "--json",
      "--base-port",
      "auto",
      "--directory",
      directory,
    );
    expect(moved.stderr).toBe("");
    expect((JSON.parse(moved.stdout) as ClusterJson).leader).toBe(1);
  });
});
