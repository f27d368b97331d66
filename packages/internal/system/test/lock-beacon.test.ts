import { copyFile, mkdtemp, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test } from "vitest";
import { holdBeacon, removeBeacon } from "../src/file-system/lock-beacon.ts";
import { nodeFileSystem as fileSystem } from "../src/index.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-system-`);
});
afterEach(() => rm(directory, { recursive: true, force: true }));

test("does not take a deleted beacon as proof that another container has ended", async ({
  skip,
}) => {
  skip(process.platform !== "linux", "Only Linux has pid namespaces.");
  const path = `${directory}/lock`;
  const lock = await fileSystem.lock(directory);
  const claim = {
    ...JSON.parse(await readFile(path, "utf8")),
    nonce: "1234",
    pidNamespace: "other",
  };
  await writeFile(path, JSON.stringify(claim));
  await lock.release();
  const takeOver = async () => (await fileSystem.lock(directory)).release();

  // A thread that exits without releasing its lock closes the beacon.
  (await holdBeacon(directory, "1234")).close();
  await takeOver();

  await removeBeacon(directory, "1234");
  await expect(takeOver()).rejects.toThrow("cannot be determined");

  // A reboot ends the owner, and a restored copy has none.
  await copyFile(path, `${directory}/copy`);
  await writeFile(path, JSON.stringify({ ...claim, bootId: "earlier" }));
  await takeOver();
  await rename(`${directory}/copy`, path);
  await takeOver();
});

test("holds no abstract socket, whose name another user could take", async ({ skip }) => {
  skip(process.platform !== "linux", "Only Linux has abstract sockets.");
  const lock = await fileSystem.lock(directory);
  const { nonce } = JSON.parse(await readFile(`${directory}/lock`, "utf8"));
  const sockets = await readFile("/proc/net/unix", "utf8");
  await lock.release();
  expect(sockets).toContain(nonce);
  expect(sockets).not.toMatch(new RegExp(`@.*${nonce}`));
});

test("lets other users read a claim despite the umask", async () => {
  const umask = process.umask(0o077);
  const lock = await fileSystem.lock(directory).finally(() => process.umask(umask));
  expect((await stat(`${directory}/lock`)).mode & 0o044).toBe(0o044);
  await lock.release();
});
