import { afterAll, beforeAll, expect, it } from "vitest";
import { temporaryDirectory } from "../support/directories.js";
import { octopii } from "../support/in-process.js";
import { type LossyNode, openLossyNode } from "../support/lossy-node.js";
import { checkBuild, type Run, start } from "../support/program.js";

const directory = temporaryDirectory();
let node: LossyNode;

beforeAll(async () => {
  checkBuild();
  node = await openLossyNode(directory);
});
afterAll(() => node?.close());

const lock = (name: string, script: string, ...options: string[]): Run =>
  start(["lock", name, "--config", node.config, ...options, "--", "sh", "-c", script]);
const lockInProcess = (...args: string[]): ReturnType<typeof octopii> =>
  octopii("lock", "--config", node.config, ...args);

it("excludes others, forwards signals and exit codes, and increases the token", async () => {
  const holder = lock("a", 'trap "exit 7" TERM; echo $OCTOPII_FENCING_TOKEN; sleep 60 & wait');
  await holder.seen(/\d+\n/);
  const waiter = lock("a", "echo $OCTOPII_FENCING_TOKEN; kill -9 $$");
  expect(await lockInProcess("a", "--timeout", "1", "true")).toMatchObject({ code: 1 });
  expect(waiter.output.stdout).toBe("");
  holder.child.kill("SIGTERM");
  const [first, second] = await Promise.all([holder.ended, waiter.ended]);
  expect([first.code, second.code]).toEqual([7, 137]);
  expect(Number(second.stdout)).toBeGreaterThan(Number(first.stdout));
});

it("exits with 127 and releases the lock if the command does not exist", async () => {
  expect(await lockInProcess("b", "--ttl", "600", "/no/such/command")).toMatchObject({
    code: 127,
    stderr: expect.stringContaining('Cannot run "/no/such/command"'),
  });
  expect(await lockInProcess("b", "/bin/sh", "--", "-c", "exit 0")).toMatchObject({ code: 0 });
});

it("kills a command and its children that ignore SIGTERM when the lock may be lost", async () => {
  const holder = lock(
    "c",
    'trap "" TERM; echo started; sleep 60 & wait',
    "--ttl",
    "2",
    "--kill-after",
    "0",
  );
  await holder.seen(/started/);
  await node.close();
  // `ended` also waits for `sleep`, which shares the output pipes.
  expect(await holder.ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("The lock may have been lost"),
  });
});
