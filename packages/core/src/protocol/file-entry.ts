import { addLengthPrefix, objectOrEmpty, readU32 } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import type { FileInfo } from "../types/files.ts";

export const maxNameBytes = 1_024;
export const maxFileBytes: number = 64 * 1024 ** 3;
/** No larger file is in a log entry or a pack, at any cluster version. */
export const maxLoggedBytes: number = 128 * 1024;

/** Returns the size up to which a file may travel in its log entry, and its copy share a pack. */
export const getMaxLoggedBytes = (clusterVersion: number): number =>
  clusterVersion < 4 ? 32 * 1024 : maxLoggedBytes;

/** What identifies and verifies the bytes of one put. */
export interface FileContent extends Pick<FileInfo, "size" | "checksum"> {
  /**
   * `INDEX-TAG`: the index of its first entry, and 16 random hexadecimal digits, because a
   * recovery repeats indexes. An ID never returns, so clean-up cannot race with a later put.
   */
  readonly id: string;
}

/** A staged or published file. */
export interface FileRecord extends FileInfo, FileContent {
  /** The node that ran the put. */
  readonly node: NodeId;
  /**
   * The cluster's time at which the grace of an upload began. Only this marks an upload, because an
   * earlier release allowed any name.
   */
  readonly uploadedAt?: number;
}

export type StageEntry = { readonly type: "stage"; readonly tag: string } & Omit<FileRecord, "id">;

/** Stages and publishes a small file at once. The entry's commit puts it on a majority. */
export interface PutEntry extends Omit<StageEntry, "type"> {
  readonly type: "put";
  readonly replace: boolean;
  /** An index that had committed before the first attempt; see `RecentPuts`. */
  readonly after: number;
  /** A view, not a copy. */
  readonly bytes: Uint8Array;
}

/**
 * A put logs `stage`, and `publish` once a majority has the bytes, or else `drop`. Later entries
 * name an ID, so a duplicate cannot affect another put. `publish` repeats the size and checksum for
 * the backup, which may not have seen the `stage`. The `tag` of a `delete` names its call.
 *
 * The copies of a large upload may take longer than its grace, so `publish` restarts that. The
 * first `key` sets the secret from which the cluster derives the names of uploads.
 */
export type FileEntry =
  | StageEntry
  | PutEntry
  | ({ readonly type: "publish"; readonly replace: boolean } & FileContent &
      Pick<FileRecord, "uploadedAt">)
  | { readonly type: "key"; readonly key: string }
  | { readonly type: "drop" | "delete"; readonly id: string; readonly tag?: string };

const matches = (pattern: RegExp, value: unknown): boolean =>
  typeof value === "string" && pattern.test(value);

export const isFileId = (value: unknown): value is string =>
  matches(/^\d{1,16}-[\da-f]{16}$/, value);

/**
 * What the catalog has done with an entry. `ignored` means that its ID was not in the right state.
 */
export type FileResult =
  | { readonly status: "applied"; readonly id: string }
  | { readonly status: "exists" | "full" | "stale" | "ignored" };

export function decodeFileResult(bytes: Uint8Array): FileResult {
  const text = Buffer.from(bytes).toString();
  if (text === "exists" || text === "full" || text === "stale") return { status: text };
  return text === "" ? { status: "ignored" } : { status: "applied", id: text };
}

export const getStageIndex = (id: string): number => Number.parseInt(id, 10);

export const getTag = (id: string): string => id.slice(-16);

export function toFileRecord(index: number, entry: StageEntry | PutEntry): FileRecord {
  const { tag, name, size, checksum, createdAt, node, uploadedAt } = entry;
  const file = { id: `${index}-${tag}`, name, size, checksum, createdAt, node };
  return uploadedAt === undefined ? file : { ...file, uploadedAt };
}

export type BackedUpEntry = Exclude<FileEntry, { type: "put" | "key" }>;

/**
 * Returns an entry as a backup sees it: a `put` only publishes a file, and a `key` changes none.
 */
export function toBackedUpEntry(index: number, entry: FileEntry): BackedUpEntry | null {
  if (entry.type === "key") return null;
  if (entry.type !== "put") return entry;
  const { id, size, checksum } = toFileRecord(index, entry);
  return { type: "publish", id, size, checksum, replace: entry.replace };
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
  const { type, id, replace, key, uploadedAt = 0 } = fields;
  if (type === "key") return matches(/^[\da-f]{64}$/, key);
  if (type === "drop" || type === "delete") return isFileId(id);
  if (type === "publish")
    return isFileContent(value) && typeof replace === "boolean" && Number.isSafeInteger(uploadedAt);
  return type === "stage" && describesFile(fields);
}

function describesFile(fields: Record<string, unknown>): boolean {
  const { tag, name, createdAt, node, uploadedAt = 0 } = fields;
  if (!matches(/^[\da-f]{16}$/, tag)) return false;
  if (typeof name !== "string" || name.length > maxNameBytes) return false;
  return hasSizeAndChecksum(fields) && [createdAt, node, uploadedAt].every(Number.isSafeInteger);
}

/** Returns the parts of an entry: `length u32`, that many bytes of JSON, and the content. */
export function encodePutEntry({ bytes, ...fields }: PutEntry): Uint8Array[] {
  return [...addLengthPrefix([Buffer.from(JSON.stringify(fields))]), bytes];
}

/** Returns null if the entry is malformed. */
export function decodePutEntry(data: Uint8Array, clusterVersion: number): PutEntry | null {
  if (data.length < 4) return null;
  const end = 4 + readU32(data, 0);
  const fields = objectOrEmpty(parseJson(data.subarray(4, end)));
  const { type, size, replace, after } = fields;
  if (type !== "put" || size !== data.length - end) return null;
  if (size > getMaxLoggedBytes(clusterVersion)) return null;
  if (typeof replace !== "boolean" || !Number.isSafeInteger(after)) return null;
  return describesFile(fields) ? ({ ...fields, bytes: data.subarray(end) } as PutEntry) : null;
}

/** Decodes an entry's JSON. Returns null if it is malformed. */
export function decodeFileEntry(bytes: Uint8Array): FileEntry | null {
  const value = parseJson(bytes);
  return isFileEntry(value) ? value : null;
}

function parseJson({ buffer, byteOffset, length }: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(buffer, byteOffset, length).toString());
  } catch {
    return null;
  }
}
