import { objectOrEmpty } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { FileInfo } from "../types/files.js";

export const maxNameBytes = 1_024;
export const maxFileBytes: number = 64 * 1024 ** 3;

/** What identifies and verifies the bytes of one put. */
export interface FileContent extends Pick<FileInfo, "size" | "checksum"> {
  /**
   * `INDEX-TAG`: the index of the `stage` entry, and 16 random hexadecimal digits, because a
   * recovery repeats indexes. An ID never returns, so clean-up cannot race with a later put.
   */
  readonly id: string;
}

/** A staged or published file. */
export interface FileRecord extends FileInfo, FileContent {
  /** The node that ran the put. */
  readonly node: NodeId;
}

export type StageEntry = { readonly type: "stage"; readonly tag: string } & Omit<FileRecord, "id">;

/**
 * A put logs `stage`, and `publish` once a majority has the bytes, or else `drop`. Later entries
 * name an ID, so a duplicate cannot affect another put. `publish` repeats the size and checksum for
 * the backup, which may not have seen the `stage`. The `tag` of a `delete` names its call.
 */
export type FileEntry =
  | StageEntry
  | ({ readonly type: "publish"; readonly replace: boolean } & FileContent)
  | { readonly type: "drop" | "delete"; readonly id: string; readonly tag?: string };

const matches = (pattern: RegExp, value: unknown): boolean =>
  typeof value === "string" && pattern.test(value);

export const isFileId = (value: unknown): value is string =>
  matches(/^\d{1,16}-[\da-f]{16}$/, value);

export const getStageIndex = (id: string): number => Number.parseInt(id, 10);

export const getTag = (id: string): string => id.slice(-16);

export function toFileRecord(index: number, entry: StageEntry): FileRecord {
  const { tag, name, size, checksum, createdAt, node } = entry;
  return { id: `${index}-${tag}`, name, size, checksum, createdAt, node };
}

export function toFileInfo({ name, size, checksum, createdAt }: FileInfo): FileInfo {
  return { name, size, checksum, createdAt };
}

function hasSizeAndChecksum({ size, checksum }: Record<string, unknown>): boolean {
  if (typeof size !== "number" || !Number.isInteger(size)) return false;
  return size >= 0 && size <= maxFileBytes && matches(/^[\da-f]{64}$/, checksum);
}

export function isFileContent(value: unknown): value is FileContent {
  const fields = objectOrEmpty(value);
  return isFileId(fields.id) && hasSizeAndChecksum(fields);
}

function isFileEntry(value: unknown): value is FileEntry {
  const fields = objectOrEmpty(value);
  const { type, id, tag, name, createdAt, node, replace } = fields;
  if (type === "drop" || type === "delete") return isFileId(id);
  if (type === "publish") return isFileContent(value) && typeof replace === "boolean";
  if (type !== "stage" || !matches(/^[\da-f]{16}$/, tag)) return false;
  if (typeof name !== "string" || name.length > maxNameBytes) return false;
  return hasSizeAndChecksum(fields) && [createdAt, node].every(Number.isSafeInteger);
}

/** Decodes an entry's JSON. Returns null if it is malformed. */
export function decodeFileEntry(bytes: Uint8Array): FileEntry | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(bytes).toString());
    return isFileEntry(value) ? value : null;
  } catch {
    return null;
  }
}
