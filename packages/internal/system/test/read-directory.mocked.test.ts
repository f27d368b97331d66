import { linkSync, mkdtempSync, rmSync, type Stats, writeFileSync } from "node:fs";
import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { WorkerOptions } from "node:worker_threads";
import { expect, it, onTestFinished, vi } from "vitest";
import { nodeFileSystem } from "../src/file-system.ts";

vi.mock("node:fs/promises", async (importOriginal) => {
  const original = await importOriginal<typeof import("node:fs/promises")>();
  return { ...original, stat: vi.fn(original.stat) };
});
vi.mock("node:worker_threads", async (importOriginal) => {
  const original = await importOriginal<typeof import("node:worker_threads")>();
  class PreparedWorker extends original.Worker {
    constructor(source: string, options: WorkerOptions) {
      super(getPrelude() + source, options);
    }
  }
  return { ...original, Worker: PreparedWorker };
});

/** Returns code that a thread runs first. */
const getPrelude = vi.hoisted(() => vi.fn(() => ""));

/** Adds a file that is gone by now to each piece of a listing, with the type 0 for "unknown". */
const listUntypedName = `
require("node:async_hooks").createHook({
  init(_id, type, _trigger, handle) {
    if (type !== "DIRHANDLE") return;
    const { read } = handle;
    handle.read = (...args) => read.apply(handle, args)?.concat("renamed", 0) ?? null;
  },
}).enable();
`;

/** Makes the next directory look like one on SMB, which a thread scans whatever its size. */
const reportNoSize = () => vi.mocked(stat).mockResolvedValueOnce({ size: 0 } as Stats);

const getName = (at: number): string => String(at).padStart(120, "0");

function createDirectory(length: number): { root: string; names: string[] } {
  const root = mkdtempSync(join(tmpdir(), "octopii-pages-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const names = Array.from({ length }, (_, at) => getName(at));
  writeFileSync(join(root, getName(0)), "");
  for (const name of names.slice(1)) linkSync(join(root, getName(0)), join(root, name));
  return { root, names };
}

it("looks up no name on a file system that reports no entry types", async () => {
  const { root } = createDirectory(20);
  reportNoSize();
  getPrelude.mockReturnValueOnce(listUntypedName);
  expect(await nodeFileSystem.readDirectory(root, { after: "a", limit: 1 })).toEqual(["renamed"]);
});

it.for(["ERR_ACCESS_DENIED", "ERR_WORKER_INIT_FAILED"])("needs no thread (%s)", async (code) => {
  const { root, names } = createDirectory(20);
  reportNoSize();
  getPrelude.mockImplementationOnce(() => {
    throw Object.assign(new Error("no thread"), { code });
  });
  const page = await nodeFileSystem.readDirectory(root, { after: getName(0), limit: 2 });
  expect(page).toEqual(names.slice(1, 3));
});

it.for([20, 1_000])("reads pages of a directory with %i names", async (length) => {
  const { root, names } = createDirectory(length);
  const read = (after: string, path = root) =>
    nodeFileSystem.readDirectory(path, { after, limit: 7 });
  expect(await read("")).toEqual(names.slice(0, 7));
  expect(await read(getName(6))).toEqual(names.slice(7, 14));
  expect(await read(getName(length - 3))).toEqual(names.slice(-2));
  await expect(read("", join(root, getName(0)))).rejects.toMatchObject({ code: "ENOTDIR" });
});
