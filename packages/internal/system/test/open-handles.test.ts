import { mkdir, mkdtemp, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, expect, test } from "vitest";
import { lockFlags } from "../src/file-system/lock-beacon.ts";
import { nodeFileSystem as fileSystem } from "../src/index.ts";

let directory: string;
const at = (name: string): string => join(directory, name);

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "octopii-system-"));
  for (const name of ["old", "new"]) await writeFile(at(name), name);
  return () => rm(directory, { recursive: true });
});

/** Starts `operation` while a file is open exclusively, as a virus scanner may hold it. */
async function runWhileHeld(name: string, operation: () => Promise<unknown>): Promise<void> {
  const handle = await open(at(name), lockFlags?.hold ?? "r");
  await Promise.all([operation(), sleep(50).then(() => handle.close())]);
}

test.each(["old", "new"])("replaces a file while the %s one is briefly held", async (name) => {
  await runWhileHeld(name, () => fileSystem.rename(at("new"), at("old")));
  expect(await readFile(at("old"), "utf8")).toBe("new");
});

test("removes a file that is briefly held", async () => {
  await runWhileHeld("old", () => fileSystem.remove(at("old")));
  expect(await readdir(directory)).toEqual(["new"]);
});

test("opens and truncates a file that is briefly held", async () => {
  await runWhileHeld("old", async () => {
    const file = await fileSystem.open(at("old"), { mode: "readWrite" });
    await file.truncate(1);
    await file.close();
  });
  expect(await readFile(at("old"), "utf8")).toBe("o");
});

test("renames a directory in which a file is briefly held", async () => {
  await mkdir(at("first"));
  await writeFile(at("first/file"), "");
  await runWhileHeld("first/file", () => fileSystem.rename(at("first"), at("second")));
  expect(await readdir(at("second"))).toEqual(["file"]);
});

test("replaces a read-only file", async () => {
  await writeFile(at("read-only"), "", { mode: 0o444 });
  await fileSystem.rename(at("new"), at("read-only"));
  expect(await readFile(at("read-only"), "utf8")).toBe("new");
});
