import { copyFile, mkdtemp, readdir, rename, rm, symlink, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { setTimeout } from "node:timers/promises";
import { nodeFileSystem } from "@octopii/system";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { openWalrus, type Walrus } from "../src/index.ts";
import { payload } from "./support/model.ts";

let root: string;
let directory: string;
let segment: string;
beforeEach(async () => {
  root = await mkdtemp(`${tmpdir()}/octopii-walrus-`);
  directory = `${root}/log`;
  segment = `${directory}/0000000000000001.wal`;
});
beforeEach(({ skip }) =>
  skip(process.platform === "win32", "Windows does not let the tests replace or move open files."),
);
afterEach(() => rm(root, { recursive: true, force: true }));

const lost = { code: "OCTOPII_WALRUS_IO_FAILED", cause: { code: "ESTALE" } };

async function replace(path: string): Promise<void> {
  await copyFile(path, `${root}/copy`);
  await rename(`${root}/copy`, path);
}

/** Appends once the directory's timestamp is old enough for the checks to rely on it. */
async function age(log: Walrus): Promise<void> {
  await setTimeout(30);
  await log.append("aged", payload("0"));
}

const ages: [string, typeof age][] = [
  ["has just changed", () => Promise.resolve()],
  ["has long been unchanged", age],
];

const changes: [string, () => Promise<void>][] = [
  ["its lock is removed", () => rm(`${directory}/lock`)],
  ["its lock is replaced", () => replace(`${directory}/lock`)],
  ["its segment is removed", () => rm(segment)],
  ["its segment is replaced", () => replace(segment)],
  ["its segment is truncated", () => truncate(segment, 10)],
  ["its directory is removed", () => rm(directory, { recursive: true })],
  ["its directory is moved", () => rename(directory, `${root}/moved`)],
];

describe.each(ages)("a log whose directory %s", (_, prepare) => {
  test.each(changes)("rejects appends after %s", async (_, change) => {
    // Preallocation that is in progress would extend a truncated segment again.
    const log = await openWalrus({ directory, preallocateBytes: 0 });
    await prepare(log);
    await change();
    const appended = log.append("a", payload("1"));
    await expect(appended).rejects.toMatchObject({ ...lost, outcome: "failed" });
    expect(log.status().state).toBe("poisoned");
    await log.close();
  });

  test("does not acknowledge a write during which the lock was removed", () =>
    changeDuringWrite(() => rm(`${directory}/lock`)));

  test.each(changes.slice(1))("does not acknowledge a write during which %s", (_, change) =>
    changeDuringWrite(change),
  );

  async function changeDuringWrite(change: () => Promise<void>): Promise<void> {
    let isArmed = false;
    const open: typeof nodeFileSystem.open = async (path, options) => {
      const file = await nodeFileSystem.open(path, options);
      const write = file.write.bind(file);
      file.write = async (buffers, position) => {
        await write(buffers, position);
        if (isArmed) await change();
      };
      return file;
    };
    const fileSystem = { ...nodeFileSystem, open };
    const log = await openWalrus({ directory, preallocateBytes: 0 }, { fileSystem });
    await prepare(log);
    isArmed = true;
    const appended = log.append("a", payload("1"));
    await expect(appended).rejects.toMatchObject({ ...lost, outcome: "unknown" });
    await log.close();
  }
});

test("rejects appends after the link to its directory is redirected", async () => {
  await (await openWalrus({ directory })).close();
  await symlink(directory, `${root}/link`);
  const log = await openWalrus({ directory: `${root}/link` });
  await age(log);
  await rm(`${root}/link`);
  await symlink(root, `${root}/link`);
  await expect(log.append("a", payload("1"))).rejects.toMatchObject(lost);
  await log.close();
});

test("leaves the next owner's entries intact when it closes", async () => {
  const first = await openWalrus({ directory });
  await first.append("a", payload("1"));
  await first.sync();
  await rm(`${directory}/lock`);
  const moved = `${root}/moved`;
  await rename(directory, moved);
  const second = await openWalrus({ directory: moved });
  await second.append("a", payload("2"));
  await expect(first.close()).rejects.toMatchObject(lost);
  await second.close();
  const reopened = await openWalrus({ directory: moved, verifyOnOpen: "all" });
  expect(reopened.count("a")).toBe(2);
  await reopened.close();
});

test("removes no segment after its lock is removed", async () => {
  // The reclaimer closes a segment's read handle just before it removes the segment.
  let isArmed = false;
  const open: typeof nodeFileSystem.open = async (path, options) => {
    const file = await nodeFileSystem.open(path, options);
    const close = file.close.bind(file);
    file.close = async () => {
      if (isArmed && options.mode === "read") await rm(`${directory}/lock`, { force: true });
      await close();
    };
    return file;
  };
  const fileSystem = { ...nodeFileSystem, open };
  const log = await openWalrus({ directory, segmentBytes: 4096 }, { fileSystem });
  for (const text of ["1", "2"]) await log.append("a", payload(text, 3000));
  await log.get("a", 1);
  isArmed = true;
  await log.truncateFront("a", 2);
  await expect.poll(() => log.status().state, { timeout: 10_000 }).toBe("poisoned");
  await log.close();
  expect(await readdir(directory)).toContain("0000000000000001.wal");
});

test.each(ages)(
  "rejects appends after a sealed segment is removed from a directory that %s",
  async (_, prepare) => {
    const log = await openWalrus({ directory, segmentBytes: 4096 });
    for (const text of ["1", "2", "3"]) await log.append("a", payload(text, 3000));
    await prepare(log);
    await log.append("a", payload("4"));
    await rm(`${directory}/0000000000000002.wal`);
    await expect(log.append("a", payload("5"))).rejects.toMatchObject({
      ...lost,
      message: expect.stringContaining("0000000000000002.wal was removed"),
    });
    await log.close();
  },
);

test("unlocks a moved directory when it closes", async ({ skip }) => {
  skip(process.platform !== "linux", "Finding a moved file requires /proc");
  const log = await openWalrus({ directory });
  await log.append("a", payload("1"));
  await rename(directory, `${root}/moved`);
  await expect(log.close()).rejects.toMatchObject(lost);
  const moved = await openWalrus({ directory: `${root}/moved` });
  expect(moved.count("a")).toBe(1);
  await moved.close();
});
