import { concatBytes } from "@octopii/common";
import type { FileSystem, Random } from "@octopii/interfaces";
import { CopyStore } from "../../files/disk/copy-store.ts";
import {
  maxPackBytes,
  maxPackMembers,
  minPackMembers,
  type PackMember,
  PackStore,
} from "../../files/disk/pack-store.ts";
import { type FileContent, maxLoggedBytes } from "../../protocol/file-entry.ts";
import type { VerifiedBackup } from "./backup-format.ts";

/**
 * A small file or a pack mostly waits for its fsync, so several are buffered and written at once.
 */
const maxBufferedFileBytes = 256 * 1024;
const maxRunningWrites = 32;

type SmallFile = FileContent & PackMember;

/**
 * Writes a backup's files into a data directory, the small ones in packs. A restored cluster starts
 * at the latest cluster version, so every member can read those.
 */
export async function restoreFiles(
  directory: string,
  { fileSystem, random }: { readonly fileSystem: FileSystem; readonly random: Random },
  backup: VerifiedBackup,
): Promise<void> {
  const copies = new CopyStore({ directory, fileSystem });
  const packs = new PackStore(copies);
  // Each member restores the same files, and the name of a pack must be unique in the cluster.
  const suffix = random.fork("packs").uint32().toString(16);
  const writes: Promise<void>[] = [];
  const queue: SmallFile[] = [];
  let queuedBytes = 0;

  async function addWrite(write: Promise<void>): Promise<void> {
    // A failure is reported when the write is awaited.
    write.catch(() => undefined);
    if (writes.push(write) > maxRunningWrites) await writes.shift();
  }
  async function writePack(members: readonly SmallFile[], bytes: number): Promise<void> {
    const claim = copies.space.claim();
    try {
      // The space is measured in this folder.
      await copies.folders.make(copies.root);
      await claim.ensure(bytes);
      await packs.write(`${members[0]?.id}-${suffix}`, members);
      claim.spend(bytes);
    } finally {
      claim.release();
    }
  }
  function flush(): Promise<void> {
    const write = writePack(queue.splice(0), queuedBytes);
    queuedBytes = 0;
    return addWrite(write);
  }

  try {
    await backup.readFiles(async (file, chunks) => {
      if (file.size > maxBufferedFileBytes) return copies.write(file, chunks);
      const parts = await Array.fromAsync(chunks);
      if (file.size > maxLoggedBytes) return addWrite(copies.write(file, parts));
      const { id, size, checksum } = file;
      queue.push({ id, size, checksum, bytes: concatBytes(parts) });
      queuedBytes += size;
      if (queuedBytes >= maxPackBytes || queue.length === maxPackMembers) await flush();
    });
    if (queue.length >= minPackMembers) await flush();
    for (const file of queue) await addWrite(copies.write(file, [file.bytes]));
    await Promise.all(writes);
  } finally {
    await Promise.allSettled(writes);
  }
}
