import { setImmediate as nextTurn } from "node:timers/promises";
import { Semaphore } from "@octopii/common";
import { nodeFileSystem } from "@octopii/system";
import { expect, it, vi } from "vitest";
import { resolveDependencies } from "../src/dependencies.ts";
import { resolveShippingLaneOptions } from "../src/options.ts";
import { DirectorySyncer } from "../src/receiver/directory-syncer.ts";
import { PartialFileStore } from "../src/receiver/partial-file-store.ts";
import { captureError } from "./support/harness.ts";

async function setUp(creator: object | null) {
  const stats = await nodeFileSystem.stat(".");
  const syncDirectory = vi.fn(async (): Promise<void> => undefined);
  const rename = vi.fn(async () => undefined);
  const fileSystem = { ...nodeFileSystem, syncDirectory, rename, stat: async () => stats };
  const partials = new PartialFileStore(resolveDependencies({}), resolveShippingLaneOptions());
  const linkLock = new Semaphore(1);
  const syncer = new DirectorySyncer(fileSystem, partials, linkLock);
  await syncer.track("/in/x", creator, () => undefined);
  const confirm = () => captureError(syncer.confirm(["/in/x"], [], creator ?? {}));
  return { syncer, syncDirectory, rename, linkLock, confirm };
}

it("refuses an entry if a concurrent fsync reports its failure later", async () => {
  const { syncer, syncDirectory, confirm } = await setUp(null);
  syncDirectory.mockImplementationOnce(() =>
    nextTurn().then(() => Promise.reject(new Error("EIO"))),
  );
  void captureError(syncer.sync("/in"));
  expect(await confirm()).toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
});

it("confirms an entry although another directory could not be opened", async () => {
  const { syncer, syncDirectory, confirm } = await setUp(null);
  syncDirectory.mockRejectedValueOnce({ code: "EACCES", syscall: "open" });
  await captureError(syncer.sync("/other"));
  expect(await confirm()).toBeNull();
});

it("does not move a directory while a link is being created", async () => {
  const { syncDirectory, rename, linkLock, confirm } = await setUp({});
  syncDirectory.mockRejectedValueOnce({ code: "EIO" });
  await linkLock.acquire(new AbortController().signal);
  const confirming = confirm();
  await nextTurn();
  expect(rename).not.toHaveBeenCalled();
  linkLock.release();
  await confirming;
  expect(rename).toHaveBeenCalledTimes(2);
});
