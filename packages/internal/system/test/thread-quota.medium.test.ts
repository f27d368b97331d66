import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { findProgram } from "../../../../tools/shared/find-program.ts";
import { ThreadQuota } from "../src/file-system/thread-quota.ts";
import { nodeFileSystem } from "../src/index.ts";

it("leaves threads for other files while system calls hang", async ({ skip }) => {
  skip(process.platform === "win32", "Windows has no FIFOs.");
  skip(findProgram("mkfifo") === null, "mkfifo is not installed.");
  const directory = fs.mkdtempSync(`${tmpdir()}/octopii-quota-`);
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const pipes = Array.from({ length: 8 }, (_, at) => `${directory}/${at}`);
  execFileSync("mkfifo", pipes);
  // Opening a pipe without O_NONBLOCK holds a thread, like a read from an unresponsive mount.
  const quota = new ThreadQuota(2);
  const hung = pipes.map((path) => quota.run(path, () => fs.promises.open(path, "r")));
  await nodeFileSystem.stat(directory);
  const file = await nodeFileSystem.open(`${directory}/log`, { mode: "create" });
  await file.write([new Uint8Array(3)], 0);
  expect(await file.size()).toBe(3);
  await file.close();
  const writers = pipes.map((path) => fs.openSync(path, "r+"));
  for (const handle of await Promise.all(hung)) await handle.close();
  for (const writer of writers) fs.closeSync(writer);
});

it("gives a hung path one thread, and bounds its retries", async () => {
  const quota = new ThreadQuota(2);
  const hang = (): Promise<never> => new Promise(() => undefined);
  for (let at = 0; at < 4_096; at++) void quota.run("hung", hang);
  expect(await quota.run("other", async () => 1)).toBe(1);
  void quota.run("hung", hang);
  await expect(quota.run("hung", hang)).rejects.toMatchObject({ code: "EAGAIN" });
});

it("applies the quota only to operations with mayHang", async () => {
  const path = tmpdir();
  const queued = Array.from({ length: 4_097 }, () => nodeFileSystem.stat(path, { mayHang: true }));
  const results = await Promise.allSettled([
    nodeFileSystem.stat(path, { mayHang: true }),
    nodeFileSystem.open(path, { mode: "read", mayHang: true }),
    nodeFileSystem.stat(path),
  ]);
  const rejected = { reason: { code: "EAGAIN" } };
  expect(results).toMatchObject([rejected, rejected, { value: { isFile: false } }]);
  await Promise.all(queued);
});
