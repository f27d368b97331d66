import { crc32 } from "node:zlib";
import { ChunkReader, Semaphore } from "@octopii/common";
import type { BackedUpNode, BackupMoment } from "@octopii/core/internal";
import type { Entry } from "@octopii/raft";
import { measureEntry, partBytes, type SnapshotObject } from "./backup-objects.ts";
import { putFileList } from "./file-objects.ts";
import type { FileUploader } from "./file-uploader.ts";
import { runConcurrently } from "./run-concurrently.ts";

/** Each is in memory, with its encrypted copy. */
const maxPartUploads = 4;

/** A snapshot whose parts are stored, but which no history has yet. */
export type SnapshotParts = Omit<SnapshotObject, "previous" | "ageMs">;

/** Reads the entries of one log object. Returns none if `from` has been compacted. */
export async function readObjectEntries(
  node: BackedUpNode,
  from: number,
  to: number,
): Promise<Entry[]> {
  const entries: Entry[] = [];
  let bytes = 0;
  while (from + entries.length <= to) {
    const read = await node.readEntries(from + entries.length, to);
    if (read.length === 0) break;
    for (const entry of read) {
      entries.push(entry);
      bytes += measureEntry(entry);
      if (bytes >= partBytes) return entries;
    }
  }
  return entries;
}

/**
 * Uploads the node's snapshot at `moment`, cut into parts, and the files that it needs.
 * @param stored - The CRC-32 of each part that an earlier attempt has stored, by name.
 */
export async function uploadParts(
  node: BackedUpNode,
  fileUploader: FileUploader,
  moment: BackupMoment & { readonly id: number },
  stored: Map<string, number>,
  signal: AbortSignal,
): Promise<SnapshotParts> {
  const { objects } = fileUploader;
  const { info, chunks, files } = await node.openSnapshot(moment);
  const reader = new ChunkReader(chunks);
  let isConfirmed: boolean | undefined;
  async function* readParts(): AsyncGenerator<{ name: string; bytes: Uint8Array }, void, void> {
    for (let at = 0; at < info.bytes; at += partBytes) {
      const bytes = await reader.expect(Math.min(partBytes, info.bytes - at));
      // Wait for a majority to confirm the state. This throws if the state has diverged. After a
      // timeout, the snapshot is uploaded as unconfirmed, and pruning keeps the older ones. A newer
      // snapshot could remove the file during the wait, so the first read opens it beforehand.
      isConfirmed ??= await node.waitForConfirmation(moment.index, signal);
      yield { name: objects.getPartName(moment, at / partBytes), bytes };
    }
  }
  try {
    await runConcurrently(readParts(), new Semaphore(maxPartUploads), async ({ name, bytes }) => {
      const checksum = crc32(bytes);
      if (stored.get(name) === checksum) return;
      // An upload that fails may still have replaced the part. Forget the old checksum first, or a
      // retry could skip a part that now has other bytes.
      stored.delete(name);
      await objects.destination.put(name, bytes);
      stored.set(name, checksum);
    });
    // The stream reports a damaged snapshot only at its end. Read past the last byte, so that such
    // a snapshot fails here and is never added to the history.
    await reader.read(1);
  } finally {
    await reader.end();
  }
  if (files.index > 0) {
    const { staged, published } = files.view();
    await fileUploader.store([...published]);
    await putFileList(objects, moment, [...staged, ...published]);
  }
  return { ...moment, bytes: info.bytes, isConfirmed: isConfirmed === true };
}
