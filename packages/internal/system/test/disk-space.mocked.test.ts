import { statfs } from "node:fs/promises";
import { expect, it, vi } from "vitest";
import { nodeFileSystem } from "../src/index.ts";

vi.mock("node:fs/promises", { spy: true });

it.each([{ bsize: 1024 * 1024, frsize: 4_096 }, { bsize: 4_096 }])(
  "counts the blocks of a file system that reports %j",
  async (sizes) => {
    vi.mocked(statfs).mockResolvedValueOnce({ ...sizes, blocks: 100, bavail: 10 } as never);
    const space = await nodeFileSystem.getSpace?.(".");
    expect(space).toMatchObject({ totalBytes: 409_600, freeBytes: 40_960 });
  },
);
