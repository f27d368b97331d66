import fs from "node:fs";
import { tmpdir } from "node:os";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { type FileJob, type FileStep, runSteps } from "../src/file-system/file-steps.ts";
import { FileThread } from "../src/file-system/file-thread.ts";
import { nodeFileSystem, runFileJob } from "../src/index.ts";

beforeEach(({ skip }) => skip(process.platform === "win32", "Windows uses no file thread"));

function createJob(): FileJob {
  const root = fs.mkdtempSync(`${tmpdir()}/octopii-job-`);
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const sequences = Array.from({ length: 30 }, (): FileStep[] => [["stat", root, true]]);
  return { root, sequences, signal: new AbortController().signal, onWork: () => undefined };
}

async function runInThread(job: FileJob) {
  const thread = new FileThread(() => undefined);
  await thread.started;
  return thread.run(job);
}

/** Runs `prelude` before the program of the next thread. */
function patchNextThread(prelude: string): void {
  const threads = process.getBuiltinModule("node:worker_threads");
  const { Worker } = threads;
  class Patched extends Worker {
    constructor(source: string, options: object) {
      super(`${prelude};${source}`, options);
      Object.assign(threads, { Worker });
    }
  }
  Object.assign(threads, { Worker: Patched });
}

it.each([
  ["a thread", runInThread],
  ["a FileSystem", (job: FileJob) => runSteps(nodeFileSystem, job)],
])("runs every kind of step on %s", async (_name, run) => {
  const job = createJob();
  const at = (name: string): string => `${job.root}/${name}`;
  const lstat = (name: string) => nodeFileSystem.stat(at(name), { followLinks: false });
  fs.writeFileSync(at("old"), "xy");
  fs.symlinkSync("missing", at("link"));
  fs.mkdirSync(at("sticky"));
  fs.chmodSync(at("sticky"), 0o1777);
  const attributes = { permissions: 0o641, modifiedAtMs: 1_234_567.891 };
  const content = Buffer.from("abcdefg");
  const sequences: FileStep[][] = [
    [
      ["open", at("staged"), "create", 0o600],
      ["write", 1, 3],
      ["setAttributes", attributes],
      ["sync"],
      ["createEmpty", at("claim")],
      ["expectUnused", at("new")],
      ["tryRemove", at("claim")],
      ["tryRemove", at("claim")],
      ["expectUnused", at("claim")],
      ["rename", at("staged"), at("new")],
      ["stat", at("new"), true],
    ],
    [
      ["open", at("old"), "read"],
      ["expectVersion", (await lstat("old")).contentVersion ?? ""],
      ["read", 4, 7],
    ],
    [["stat", at("link"), false]],
    [["stat", at("sticky"), false]],
    [
      ["open", at("old"), "read"],
      ["expectVersion", "other"],
      ["read", 0, 1],
    ],
    [
      ["expectUnused", at("link")],
      ["rename", at("old"), at("link")],
    ],
    [["open", at("link"), "create"]],
    [["createEmpty", at("old")]],
    [["stat", at("link"), true]],
  ];
  expect(await run({ ...job, sequences, content })).toEqual([
    { stats: { ...(await lstat("new")), ...attributes } },
    { bytesRead: 2 },
    { stats: await lstat("link") },
    { stats: await lstat("sticky") },
    ...["ECHANGED", "EEXIST", "EEXIST", "EEXIST", "ENOENT"].map((code) => ({
      error: expect.objectContaining({ code }),
    })),
  ]);
  expect([content.toString(), fs.readFileSync(at("new"), "utf8")]).toEqual(["abcdxyg", "bc"]);
});

it.each([
  ["a failed fsync", 'require("fs").fsync = (_, done) => done({ code: "EIO" })'],
  ["the end of the thread", 'require("fs").fsync = () => process.exit()'],
])("reports %s", async (_name, prelude) => {
  const job = createJob();
  patchNextThread(prelude);
  const sequences: FileStep[][] = [[["open", `${job.root}/a`, "create"], ["sync"]]];
  expect(await runInThread({ ...job, sequences })).toMatchObject([{ error: { code: "EIO" } }]);
});

it("uses the pool if the thread fails to start", async () => {
  patchNextThread("throw new Error()");
  const [first] = await runFileJob(nodeFileSystem, createJob());
  expect(first?.stats?.isDirectory).toBe(true);
});

const hangUntilReleased = `const fs = require("fs");
fs.statSync = (path) => {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  while (!fs.existsSync(path + "/released")) Atomics.wait(cell, 0, 0, 10);
  return fs.lstatSync(path, { bigint: true });
}`;

it("starts no further sequence in a thread after an abort", async () => {
  const job = createJob();
  const controller = new AbortController();
  patchNextThread(hangUntilReleased);
  const thread = new FileThread(() => undefined);
  await thread.started;
  const running = thread.run({ ...job, signal: controller.signal });
  controller.abort();
  fs.writeFileSync(`${job.root}/released`, "");
  expect((await running).at(-1)).toMatchObject({ error: { code: "ECANCELED" } });
});

it("runs the jobs of other directories while a thread hangs", async () => {
  const job = createJob();
  patchNextThread(hangUntilReleased);
  const onDone = vi.fn();
  const hung = runFileJob(nodeFileSystem, job).then(onDone);
  expect(await runFileJob(nodeFileSystem, createJob())).toHaveLength(30);
  expect(onDone).not.toHaveBeenCalled();
  fs.writeFileSync(`${job.root}/released`, "");
  await hung;
});
