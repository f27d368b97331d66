import type { Logger } from "@octopii/interfaces";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { pino } from "pino";
import { afterEach, expect, it, vi } from "vitest";
import { defineStore } from "../src/index.ts";

afterEach(() => void vi.restoreAllMocks());

const store = defineStore({
  name: "logging",
  tables: {},
  commands: { send: ({ enqueue }) => enqueue("fail", undefined), idle: () => 1 },
  jobs: {
    fail: {
      maxAttempts: 1,
      run() {
        throw new Error("no\nmail \u009b2J\u2028", { cause: new Error("relay is down") });
      },
    },
  },
});

/** Dependencies that replace the test cluster's recording logger with a node's default one. */
const defaultLogger: object = { logger: undefined };

const created = expect.stringContaining("Created a new cluster");

function captureStderr(): string[] {
  const lines: string[] = [];
  vi.spyOn(process.stderr, "write").mockImplementation((line) => lines.push(String(line)) > 0);
  return lines;
}

/** Causes one error in the store and one in core. */
async function causeErrors(logger?: Logger): Promise<number> {
  const { run, world, leader } = await startCluster(store, {
    options: { worker: false },
    dependencies: logger ? { logger } : defaultLogger,
  });
  const { cluster, commands, jobs } = leader();
  jobs.startWorker(store);
  await run(commands.send());
  await world.runFor(100);
  world.process(`n${cluster.id}`).disk.failNext("open", { code: "EIO", path: "/data/snapshots" });
  await expect(run(cluster.snapshot())).rejects.toThrow();
  return cluster.id;
}

it("writes each error to stderr as one escaped line with its cause", async () => {
  const lines = captureStderr();
  const id = await causeErrors();
  expect(lines).toEqual([
    created,
    expect.stringContaining(`error octopii: Job became a dead letter nodeId=${id} `),
    expect.stringMatching(/error octopii: Failed to take a snapshot .*EIO/),
    expect.stringMatching(/error octopii: Alarm raised .*snapshotFailed/),
  ]);
  expect(lines[1]).toContain('err="no\\nmail \\u009b2J\\u2028 Cause: relay is down."');
  for (const line of lines) expect(line).toMatch(/^[ -~]+\n$/);
});

it("gives pino errors that it can serialize, and leaves stderr alone", async () => {
  const lines = captureStderr();
  const records: unknown[] = [];
  await causeErrors(
    pino({ level: "warn" }, { write: (line) => void records.push(JSON.parse(line)) }),
  );
  const err = (text: string) => ({
    message: expect.stringContaining(text),
    stack: expect.any(String),
  });
  expect(records).toMatchObject([
    { level: 40, msg: created },
    { level: 50, msg: "Job became a dead letter", err: err("relay is down") },
    { level: 50, msg: "Failed to take a snapshot", err: err("EIO") },
    { level: 50, msg: "Alarm raised", alarm: { type: "snapshotFailed" } },
  ]);
  expect(lines).toEqual([]);
});

it("reports a new cluster, and nothing during a rolling restart and a close", async () => {
  const lines = captureStderr();
  const { run, world, nodes, elect, restart } = await startCluster(store, {
    dependencies: defaultLogger,
  });
  for (const id of [1, 2, 3]) {
    await run(nodes[id - 1]?.close() as Promise<void>);
    await world.runFor(1_000);
    await restart(id);
    await run((await elect()).commands.idle());
    await world.runFor(5_000);
  }
  for (const node of nodes) await run(node.close());
  expect(lines).toEqual([created]);
});

it("writes one warning per survivor about a crashed leader", async () => {
  const lines = captureStderr();
  const { world, leader } = await startCluster(store, { dependencies: defaultLogger });
  world.process(`n${leader().cluster.id}`).crash();
  await world.runFor(30_000);
  const unreachable = expect.stringContaining("Peer is unreachable");
  expect(lines).toEqual([created, unreachable, unreachable]);
});
