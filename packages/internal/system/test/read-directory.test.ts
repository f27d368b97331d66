import { linkSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { nodeFileSystem } from "../src/file-system.js";

it.for([20, 1_000])("reads pages of a directory with %i names", async (length) => {
  const root = mkdtempSync(join(tmpdir(), "octopii-pages-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const getName = (at: number): string => String(at).padStart(120, "0");
  const names = Array.from({ length }, (_, at) => getName(at));
  writeFileSync(join(root, getName(0)), "");
  for (const name of names.slice(1)) linkSync(join(root, getName(0)), join(root, name));

  const read = (after: string, path = root) =>
    nodeFileSystem.readDirectory(path, { after, limit: 7 });
  expect(await read("")).toEqual(names.slice(0, 7));
  expect(await read(getName(6))).toEqual(names.slice(7, 14));
  expect(await read(getName(length - 3))).toEqual(names.slice(-2));
  await expect(read("", join(root, getName(0)))).rejects.toMatchObject({ code: "ENOTDIR" });
});
