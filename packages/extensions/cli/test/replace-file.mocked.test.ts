import { existsSync, rmSync } from "node:fs";
import { expect, it, vi } from "vitest";
import { withTemporaryDirectory } from "../src/data/replace-file.ts";

vi.mock("node:fs", async (importOriginal) => {
  const fs = await importOriginal<typeof import("node:fs")>();
  return { ...fs, rmSync: vi.fn(fs.rmSync) };
});

it("removes a directory that is still in use at Ctrl-C once the command has ended", async () => {
  const interruption = new AbortController();
  const { signal } = interruption;
  const held = await withTemporaryDirectory("held", signal, async (directory) => {
    await withTemporaryDirectory("free", signal, async (free) => {
      // Windows refuses this while LMDB or a log's lock has a file open.
      vi.mocked(rmSync).mockImplementationOnce(() => {
        throw Object.assign(new Error("EBUSY"), { code: "EBUSY" });
      });
      interruption.abort();
      expect([existsSync(directory), existsSync(free)]).toEqual([true, false]);
    });
    return directory;
  });
  expect(existsSync(held)).toBe(false);
});
