import { crc32 } from "node:zlib";
import { readU32, readU64, writeU32, writeU64 } from "@octopii/common";
import { type FileContent, getStageIndex } from "@octopii/core/internal";
import type { PrunedBase, StoredObjects } from "./backup-objects.ts";
import { deleteObjects } from "./run-concurrently.ts";

// The objects that hold a history's replicated files. An ID is the index of the entry that staged
// the file, and a random tag, so it reveals neither a name nor a checksum.
//
//   HISTORY/files/ID.NUMBER
//     A file, cut into parts. They are stored in any order, each only once it is known to be right.
//   HISTORY/files/ID.lost
//     Empty. No member had the file. It does not count if all parts exist.
//   HISTORY/files/ID.found
//     Empty, and never read. No member had the file, but all parts existed.
//   HISTORY/parts/INDEX.TAG.files
//     Lists a snapshot's staged and published files for pruning, so it is never encrypted: a
//     version byte, the index in each ID as a u64, and the CRC-32 of its name and those bytes.

/** Several parts are in memory at once, each with its encrypted copy. */
export const filePartBytes: number = 2 * 1024 * 1024;
const listVersion = 1;

export const countParts = ({ size }: FileContent): number => Math.ceil(size / filePartBytes);

export const getFileName = (history: number, id: string, part: number | "found" | "lost"): string =>
  `${history}/files/${id}.${typeof part === "string" ? part : String(part).padStart(5, "0")}`;

export const isFileList = (name: string): boolean => name.endsWith(".files");

const getListName = (objects: StoredObjects, snapshot: PrunedBase): string =>
  objects.getPartName(snapshot, 0).replace(/\d+$/, "files");

/** Does not match a temporary file, whose part may not be whole. */
const namePattern = /^(.+)\.(\d{5}|lost)$/;

/** Returns the files that lack a part, how many each has, and whether it is recorded as lost. */
export async function findIncomplete<Item extends FileContent>(
  { destination, history }: StoredObjects,
  files: readonly Item[],
): Promise<{ file: Item; isLost: boolean; parts: number }[]> {
  if (files.length === 0) return [];
  const found = new Map(files.map((file) => [file.id, { file, isLost: false, parts: 0 }]));
  for await (const name of destination.list(`${history}/files`)) {
    const [, id = "", part] = namePattern.exec(name) ?? [];
    const one = found.get(id);
    if (one === undefined) continue;
    if (part === "lost") one.isLost = true;
    else if (Number(part) < countParts(one.file)) one.parts++;
  }
  return [...found.values()].filter(({ file, parts }) => parts < countParts(file));
}

/** Returns the numbers of a file's stored parts. */
export async function listParts(
  { destination, history }: StoredObjects,
  { id }: FileContent,
): Promise<Set<number>> {
  const numbers = new Set<number>();
  for await (const name of destination.list(`${history}/files`, id)) {
    if (!name.startsWith(id)) break;
    const [, owner, part] = namePattern.exec(name) ?? [];
    if (owner === id && part !== "lost") numbers.add(Number(part));
  }
  return numbers;
}

export function putFileList(
  objects: StoredObjects,
  snapshot: PrunedBase,
  files: readonly FileContent[],
): Promise<void> {
  const name = getListName(objects, snapshot);
  const bytes = new Uint8Array(5 + 8 * files.length);
  bytes[0] = listVersion;
  for (const [at, { id }] of files.entries()) writeU64(bytes, 1 + 8 * at, getStageIndex(id));
  writeU32(bytes, bytes.length - 4, crc32(bytes.subarray(0, -4), crc32(name)));
  return objects.destination.put(name, bytes);
}

/**
 * Deletes the files that no moment from `base` on has. An ID never returns, so those are the ones
 * that were staged by then and are not in its list. Without an intact list nothing is deleted, and
 * the next base makes up for it.
 */
export async function pruneFiles(objects: StoredObjects, base: PrunedBase): Promise<void> {
  const { destination, history } = objects;
  const listName = getListName(objects, base);
  const list = await destination.get(listName);
  if (list === null || list.length < 5 || list[0] !== listVersion) return;
  if (readU32(list, list.length - 4) !== crc32(list.subarray(0, -4), crc32(listName))) return;
  const kept = new Set<number>();
  for (let at = 1; at < list.length - 4; at += 8) kept.add(readU64(list, at));
  async function* listExpired(): AsyncGenerator<string, void, void> {
    for await (const name of destination.list(`${history}/files`)) {
      const index = Number(/^(\d+)-/.exec(name)?.[1]);
      if (index <= base.index && !kept.has(index)) yield `${history}/files/${name}`;
    }
  }
  await deleteObjects(destination, listExpired());
}
