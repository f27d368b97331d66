import { fdatasync, fdatasyncSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openBlockingFile } from "../src/file-system/blocking-file.ts";
import { openNodeFile } from "../src/file-system/node-file.ts";

vi.mock("node:fs", async (importOriginal) => {
  const fs = await importOriginal<typeof import("node:fs")>();
  return { ...fs, fdatasync: vi.fn(fs.fdatasync), fdatasyncSync: vi.fn(fs.fdatasyncSync) };
});

const failure = new Error("EIO");

function failNextAsync(): void {
  vi.mocked(fdatasync).mockImplementationOnce((_descriptor, done) => done(failure));
}

function failNextBlocking(): void {
  vi.mocked(fdatasyncSync).mockImplementationOnce(() => {
    throw failure;
  });
}

it.each([
  ["an asynchronous", openNodeFile, failNextAsync],
  ["a blocking", openBlockingFile, failNextBlocking],
])("rejects the retry of a failed fsync on %s file", async (_kind, open, failNext) => {
  const directory = await mkdtemp(join(tmpdir(), "octopii-fsync-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = await open(join(directory, "a"), { mode: "create" });
  onTestFinished(() => file.close());
  await file.sync();
  failNext();
  await expect(file.sync()).rejects.toBe(failure);
  await expect(file.sync()).rejects.toBe(failure);
});
