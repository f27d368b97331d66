/** The larger files in the log and in packs of cluster version 4. */
import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import type { Node } from "../../../packages/core/src/index.ts";
import { getMaxLoggedBytes } from "../../../packages/core/src/protocol/file-entry.ts";
import { getFileName } from "../../../packages/extensions/backup/src/file-objects.ts";
import type { Files, Format } from "../fixture.ts";
import { createConstants, defineSamples } from "../samples.ts";
import { copyDisk, simulate, sleep, spawn } from "../simulation.ts";
import { startWithoutTrailingLog } from "./cluster-version-3.ts";
import { typedTable } from "./nodes.ts";

/** What no recorded node has, because it takes a large file or the loss of one. */
export const rareFileLimits: Format = defineSamples({
  limits: createConstants({ maxLoggedBytes: getMaxLoggedBytes(4) }),
  "markers in a backup": createConstants({
    lost: getFileName(1, "7-0123456789abcdef", "lost"),
    found: getFileName(1, "7-0123456789abcdef", "found"),
  }),
});

/** One byte more than cluster version 3 allows in an entry or a pack. */
const largerBytes = 32_769;
const packed = new Map([
  ["packed", Buffer.alloc(largerBytes, "packed ")],
  // Fewer than four files would get a copy each.
  ...["x", "y", "z"].map((name) => [name, Buffer.from(name)] as const),
]);
const logged = Buffer.alloc(largerBytes, "logged ");

/** Returns the paths of the files that contain the first kilobyte of `content`. */
const locate = (files: Files, content: Buffer): string =>
  [...files]
    .filter(([, bytes]) => Buffer.from(bytes).includes(content.subarray(0, 1_024)))
    .map(([path]) => path)
    .join();

async function verifyFiles({ files }: Node): Promise<void> {
  for (const [name, content] of new Map(packed).set("logged", logged))
    assert.deepEqual(await buffer(await files.open(name)), content);
}

/** Has one such file that is only in a pack, and one that is only in the log. */
export const largerFiles: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await startWithoutTrailingLog(process);
      // A node opens its folder of files at the first put, and packs none before that.
      await node.files.put("first", Buffer.alloc(1));
      await sleep(world, 1_000);
      await Promise.all([...packed].map(([name, content]) => node.files.put(name, content)));
      await sleep(world, 1_000);
      await node.snapshot();
      // A node keeps the log that follows the older of its two snapshots.
      await typedTable.put(node, "row", 1);
      await node.snapshot();
      await sleep(world, 1_000);
      await node.files.put("logged", logged);
      return copyDisk(process);
    }),
  async verify(files) {
    assert.match(locate(files, packed.get("packed") as Buffer), /^[^,]+\.pack$/);
    assert.match(locate(files, logged), /^[^,]+\.wal$/);
    await simulate(async (world) => {
      const process = spawn(world, 1, files);
      const node = await startWithoutTrailingLog(process);
      await verifyFiles(node);
      await node.snapshot();
      await verifyFiles(await startWithoutTrailingLog(process.restart()));
    });
  },
};
