import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { openWalrus } from "../src/index.js";
import { CrashDisk } from "./support/crash-disk.js";

const systemError = (code: string): Error =>
  Object.assign(new Error(`${code}: it went wrong.`), { code });

test.each([
  ["ENOSPC", "Make room on the disk, then open the log again."],
  [
    "EMFILE",
    "Raise the number of files that the process may have open (ulimit -n), or close some, then open the log again.",
  ],
  ["EIO", "Check the disk, then open the log again."],
])("a write that fails with %s says what helps", async (code, remedy) => {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  disk.fault = (operation) => (operation === "write" ? systemError(code) : null);
  const message = `Could not write to /log/0000000000000001.wal: ${code}: it went wrong. ${remedy}`;
  await expect(log.append("a", new Uint8Array(1))).rejects.toMatchObject({ message });
  await log.close();
});

test("a read that fails may be tried again in the same log, and says so", async () => {
  const disk = new CrashDisk();
  const log = await openWalrus({ directory: "/log" }, { fileSystem: disk });
  await log.append("a", new Uint8Array(1));
  disk.fault = (operation) => (operation === "read" ? systemError("EIO") : null);
  await expect(log.read("a", 1)).rejects.toThrow("Check the disk, then try again.");
  disk.fault = null;
  expect(await log.read("a", 1)).toHaveLength(1);
  await log.close();
});

test("a directory that is none is named", async () => {
  await expect(openWalrus({ directory: import.meta.filename })).rejects.toThrow(
    /^Could not claim the directory .*error-messages\.test\.ts: ENOTDIR: .* Check the path, then try again\.$/,
  );
});

test("a log that was not closed before it is opened again is named as the likely cause", async () => {
  const directory = await mkdtemp(`${tmpdir()}/walrus-`);
  const log = await openWalrus({ directory });
  try {
    const refused = openWalrus({ directory });
    await expect(refused).rejects.toMatchObject({ code: "OCTOPII_WALRUS_LOCKED" });
    await expect(refused).rejects.toThrow(
      `process ${process.pid}, which is this one; close() what it has open there first, or give each log`,
    );
  } finally {
    await log.close();
    await rm(directory, { recursive: true });
  }
});
