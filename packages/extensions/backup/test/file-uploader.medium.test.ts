import { createHash } from "node:crypto";
import { sleep } from "@octopii/common";
import { CoreError } from "@octopii/core";
import type { BackedUpNode, FileContent } from "@octopii/core/internal";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createSimulation } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { StoredObjects } from "../src/backup-objects.ts";
import { filePartBytes, findIncomplete, getFileName } from "../src/file-objects.ts";
import { FileUploader } from "../src/file-uploader.ts";
import { DestinationError, limitOperations } from "../src/limit-operations.ts";

/**
 * One file, each of whose parts is filled with its number, and an append-only bucket that takes
 * 150 ms.
 */
function create(parts: number, isPerNode = false) {
  const world = createSimulation({ seed: 1 });
  const { scheduler } = world.process("leader");
  const getPart = (number: number) => Buffer.alloc(filePartBytes, number);
  const hash = createHash("sha256");
  for (let number = 0; number < parts; number++) hash.update(getPart(number));
  const id = "5-0123456789abcdef";
  const file: FileContent = { id, size: parts * filePartBytes, checksum: hash.digest("hex") };
  const disk = {
    reads: 0,
    openReads: 0,
    /** The parts that the newest read has delivered. */
    position: 0,
    isDeleted: false,
    isLost: false,
    isWrong: (_read: number, _part: number): boolean => false,
  };
  const logger = { error: vi.fn(), warn: vi.fn() };
  const node = {
    dependencies: { scheduler, logger },
    status: () => ({ appliedIndex: 10 }),
    files: { index: 6, get: () => (disk.isDeleted ? undefined : file) },
    readEntries: async () => [{ index: 6 }],
    decodeFileEntry: () => ({ type: "publish", ...file }),
    async *readFile() {
      if (disk.isLost) throw new CoreError("OCTOPII_CORE_FILE_LOST", "No member has it.");
      const read = ++disk.reads;
      disk.openReads++;
      try {
        for (let number = 0; number < parts; number++) {
          disk.position = number + 1;
          yield getPart(disk.isWrong(read, number) ? 255 : number);
        }
      } finally {
        disk.openReads--;
      }
    },
  } as unknown as BackedUpNode;
  const stored = new MemoryDestination();
  const bucket = { refuses: (_part: number): boolean => false };
  stored.before = async (operation, name) => {
    await sleep(scheduler, 150);
    if (operation === "delete" || (operation === "put" && bucket.refuses(Number(name.slice(-5)))))
      throw new DestinationError("403");
  };
  /** Starts the upload, as a new leader does. */
  function lead(upload = (uploader: FileUploader) => uploader.store([file])) {
    const term = new AbortController();
    const objects = new StoredObjects(limitOperations(stored, scheduler, term.signal), 1);
    const uploader = new FileUploader(node, objects, () => undefined, isPerNode);
    const done = upload(uploader);
    done.catch(() => undefined);
    function stop(): void {
      term.abort();
      uploader.stopping.abort();
    }
    return { done, stop, objects, uploader };
  }
  const getName = (number: number) => getFileName(1, id, number);
  function expectWhole(): void {
    for (let number = 0; number < parts; number++)
      expect(getPart(number).equals(stored.objects.get(getName(number)) as Uint8Array)).toBe(true);
  }
  return { world, file, disk, stored, bucket, logger, lead, getName, expectWhole };
}

it("uploads 1 GiB in an eighth of a round trip for each part, in bounded memory", async () => {
  const { world, disk, stored, lead } = create(512);
  let uploaded = 0;
  let maxHeld = 0;
  stored.put = async (name) => {
    maxHeld = Math.max(maxHeld, disk.position - uploaded);
    await stored.before("put", name);
    uploaded++;
  };
  await world.runUntilSettled(lead().done);
  expect(uploaded).toBe(512);
  expect(world.now()).toBeLessThan((512 * 150) / 8);
  expect(maxHeld).toBeLessThanOrEqual(11);
}, 120_000);

it("resumes with the missing parts, and takes no temporary file for one", async () => {
  const { world, file, stored, bucket, lead, getName, expectWhole } = create(8);
  bucket.refuses = (part) => part === 2 || part === 5;
  const first = lead();
  await world.runFor(2_000);
  stored.objects.set(`${getName(2)}.123.tmp`, Uint8Array.of(2));
  const incomplete = await world.runUntilSettled(findIncomplete(first.objects, [file]));
  expect(incomplete).toMatchObject([{ parts: 6 }]);
  first.stop();
  await world.runFor(1_000);
  bucket.refuses = () => false;
  stored.puts.length = 0;
  await world.runUntilSettled(lead().done);
  expect(stored.puts.toSorted()).toEqual([2, 5, 7].map(getName));
  expectWhole();
});

it.for([1, 2])("leaves no part of a wrong read (number %i) to the next leader", async (wrong) => {
  const { world, disk, lead, expectWhole } = create(4);
  disk.isWrong = (read, part) => read >= wrong && part === 1;
  const first = lead();
  await world.runFor(2_000);
  first.stop();
  disk.isWrong = () => false;
  await world.runUntilSettled(lead().done);
  expectWhole();
});

it.for([
  { parts: 1, missing: [] },
  { parts: 3, missing: [] },
  { parts: 1, missing: [0] },
  { parts: 3, missing: [1] },
])("records a file that no member has as lost only if it lacks a part: %o", async (test) => {
  const { world, file, disk, stored, logger, lead, getName } = create(test.parts);
  await world.runUntilSettled(lead().done);
  for (const part of test.missing) stored.objects.delete(getName(part));
  disk.isLost = true;
  // The next leader continues at a head that had not reached the file's entry.
  const { uploader } = lead((next) => next.scan(5, 6));
  await world.runUntil(() => uploader.uploadedIndex === 6);
  expect(stored.objects.has(getFileName(1, file.id, "lost"))).toBe(test.missing.length > 0);
  expect(logger.error).toHaveBeenCalledTimes(test.missing.length);
});

it.for([true, false])(
  "warns of a deleted file only if its own backup lacks it: %s",
  async (lacks) => {
    const { world, disk, stored, logger, lead, getName } = create(1, true);
    await world.runUntilSettled(lead().done);
    if (lacks) stored.objects.delete(getName(0));
    Object.assign(disk, { isLost: true, isDeleted: true });
    const { uploader } = lead((next) => next.scan(5, 6));
    await world.runUntil(() => uploader.uploadedIndex === 6);
    expect(stored.find(".lost")).toEqual([]);
    expect(logger.warn).toHaveBeenCalledTimes(lacks ? 1 : 0);
  },
);

it("retries a part without reading the file again", async () => {
  const { world, disk, bucket, lead, expectWhole } = create(3);
  bucket.refuses = () => world.now() < 60_000;
  await world.runUntilSettled(lead().done);
  expect(disk.reads).toBe(2);
  expectWhole();
});

it("closes a deleted file between its attempts, so that its copy can be removed", async () => {
  const { world, disk, bucket, lead } = create(12);
  bucket.refuses = () => true;
  lead();
  await world.runFor(30_000);
  expect(disk.openReads).toBe(1);
  disk.isDeleted = true;
  await world.runUntil(() => disk.openReads === 0);
  expect(world.now()).toBeLessThan(60_000);
});
