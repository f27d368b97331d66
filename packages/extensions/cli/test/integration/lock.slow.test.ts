import { afterAll, beforeAll, beforeEach, expect, it, vi } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { octopii } from "../support/in-process.ts";
import { type LossyNode, openLossyNode } from "../support/lossy-node.ts";
import { checkBuild, type Run, start } from "../support/program.ts";

const directory = temporaryDirectory();
let node: LossyNode;

beforeEach(({ skip }) => skip(process.platform === "win32", "It needs a POSIX shell and signals."));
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
  expect(await lockInProcess("b", "")).toMatchObject({ code: 2 });
  expect(await lockInProcess("b", "/bin/sh", "--", "-c", "exit 0")).toMatchObject({ code: 0 });
});

it("holds the lock after a signal until the command's children have exited", async () => {
  const child =
    'trap "sleep 0.5; echo cleaned; exit" TERM; echo started; while :; do sleep 0.1; done';
  const holder = lock("d", `sh -c '${child}' & wait`, "--kill-after", "20");
  await holder.seen(/started/);
  holder.child.kill("SIGTERM");
  expect(await lockInProcess("d", "/bin/sh", "--", "-c", ":")).toMatchObject({ code: 0 });
  expect(holder.output.stdout).toContain("cleaned");
  expect(await holder.ended).toMatchObject({ code: 143 });
});

it("ignores Ctrl-Z, forwards SIGUSR2, and stops the command when it is killed", async () => {
  const traps = 'trap "echo usr2" USR2; trap "echo term" TERM';
  const holder = lock(
    "e",
    `${traps}; echo started; while :; do sleep 0.1; done`,
    "--kill-after",
    "3",
  );
  await holder.seen(/started/);
  holder.child.kill("SIGTSTP");
  holder.child.kill("SIGUSR2");
  await holder.seen(/usr2/);
  holder.child.kill("SIGKILL");
  // `ended` also waits for the command, which shares the output pipes.
  expect((await holder.ended).stdout).toContain("term");
});

it("kills a command and its children that ignore SIGTERM when the lock may be lost", async () => {
  const holder = lock(
    "c",
    'trap "" TERM; echo started; sleep 60 & wait',
    "--ttl",
    "5",
    "--kill-after",
    "0",
  );
  await holder.seen(/started/);
  const releaser = lock("f", 'trap "exit 7" TERM; echo started; sleep 60 & wait', "--ttl", "600");
  await releaser.seen(/started/);
  await node.close();
  releaser.child.kill("SIGTERM");
  const waiter = lock("f", "true");
  // `ended` also waits for `sleep`, which shares the output pipes.
  expect(await holder.ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("The lock may have been lost"),
  });
  // Neither a release nor a waiter hangs silently without a cluster.
  expect(await releaser.ended).toMatchObject({ code: 7 });
  await vi.waitFor(() => expect(waiter.output.stderr).toContain("Still waiting"), 30_000);
  waiter.child.kill("SIGINT");
  expect(await waiter.ended).toMatchObject({ code: 1 });
});
