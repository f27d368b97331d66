import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { nodeFileSystem } from "../src/index.ts";

it("locks and syncs a directory without the FileHandle methods that Yarn lacks", async () => {
  const directory = await mkdtemp(join(tmpdir(), "octopii-sync-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const handle = await open(join(directory, "a"), "w");
  await handle.close();
  for (const method of ["sync", "datasync", "readv", "utimes"]) {
    const spy = vi.spyOn(Object.getPrototypeOf(handle), method);
    spy.mockRejectedValue(new Error("Method not implemented."));
    onTestFinished(() => spy.mockRestore());
  }
  const lock = await nodeFileSystem.lock(directory);
  await lock.release();
  await expect(nodeFileSystem.syncDirectory(directory)).resolves.toBeUndefined();
});
