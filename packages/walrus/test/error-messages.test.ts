import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const systemError = (code: string): Error =>
  Object.assign(new Error(`${code}: it went wrong.`), { code });

test.each([
  ["ENOSPC", "Free disk space, then open the log again."],
  [
    "EMFILE",
    "Raise the process's open file limit (ulimit -n) or close some files, then open the log again.",
  ],
  ["EIO", "Check the disk, then open the log again."],
])("suggests a remedy for a write that fails with %s", async (code, remedy) => {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  disk.fault = (operation) => (operation === "write" ? systemError(code) : null);
  const message = `Could not write to /log/0000000000000001.wal: ${code}: it went wrong. ${remedy}`;
  await expect(log.append("a", new Uint8Array(1))).rejects.toMatchObject({ message });
  await log.close();
});

test("suggests retrying a failed read, and the retry works", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  await log.append("a", new Uint8Array(1));
  disk.fault = (operation) => (operation === "read" ? systemError("EIO") : null);
  await expect(log.read("a", 1)).rejects.toThrow("Check the disk, then try again.");
  disk.fault = null;
  expect(await log.read("a", 1)).toHaveLength(1);
  await log.close();
});

test("names a path that is not a directory", async () => {
  await expect(openWalrus({ directory: import.meta.filename })).rejects.toThrow(
    /^Could not lock the directory .*error-messages\.test\.ts: ENOTDIR: .* Check the path, then try again\.$/,
  );
});

test("points to a missing close() when this process holds the lock", async () => {
  const directory = await mkdtemp(`${tmpdir()}/walrus-`);
  const log = await openWalrus({ directory });
  try {
    const rejection = openWalrus({ directory });
    await expect(rejection).rejects.toMatchObject({ code: "OCTOPII_WALRUS_LOCKED" });
    await expect(rejection).rejects.toThrow(
      `this process (${process.pid}). Close the log that is open there, or use a separate directory`,
    );
  } finally {
    await log.close();
    await rm(directory, { recursive: true });
  }
});
