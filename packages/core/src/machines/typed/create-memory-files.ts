import { hash } from "node:crypto";
import { concatBytes, copyBytes, toAbortError } from "@octopii/common";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { createFiles, type FileBackend } from "../../protocol/create-files.ts";
import { type FileRecord, toFileInfo } from "../../protocol/file-entry.ts";
import {
  createExistsError,
  createNotFoundError,
  createUndeletableError,
} from "../../protocol/file-errors.ts";
import { deriveFileRef, uploadName } from "../../protocol/file-ref.ts";
import type { PutSource } from "../../protocol/put-source.ts";
import { FileCatalog } from "../../replication/file-catalog.ts";
import type { StateFiles } from "../../types/executor-hooks.ts";
import type { Files, PutOptions } from "../../types/files.ts";

const chunkBytes = 64 * 1024;
const tag = "0".repeat(16);

/**
 * Returns the files of `testClient()`. They have a node's validation and catalog, and keep the
 * bytes in memory. Unused uploads are never deleted.
 * @param refs - From now on, they refuse a reference that has no file and is not in the state.
 */
export function createMemoryFiles(refs: StateFiles): Files {
  const catalog = new FileCatalog();
  const contents = new WeakMap<FileRecord, Uint8Array>();
  const key = systemRandom.bytes(32).toHex();
  const apply = (entry: Parameters<FileCatalog["apply"]>[1]) =>
    catalog.apply(catalog.index + 1, entry) as string;
  const given = new Set<string>();
  const accept = (ref: string): boolean => {
    given.add(ref);
    return true;
  };
  Array.from(refs.scan(accept));
  refs.owner = {
    isUsable: (ref) => given.has(ref) || catalog.find(ref) !== undefined,
    hasHadUploads: () => catalog.uploadCount > 0,
  };

  async function put(name: string, source: PutSource, options: PutOptions): Promise<FileRecord> {
    const bytes = await readWhole(source, options.signal ?? new AbortController().signal);
    const content = { size: bytes.length, checksum: hash("sha256", bytes, "hex") };
    options.onProgress?.({ member: 1, bytes: bytes.length, size: bytes.length, isDurable: true });
    const createdAt = Math.floor(systemClock.wallTime());
    const upload = name === uploadName && {
      name: deriveFileRef(key, content.checksum),
      uploadedAt: createdAt,
    };
    const id = apply({ type: "stage", tag, name, ...content, createdAt, node: 1, ...upload });
    const replace = options.replace ?? false;
    if (apply({ type: "publish", id, ...content, replace }) !== id) throw createExistsError(name);
    const file = catalog.get(id) as FileRecord;
    contents.set(file, bytes);
    return file;
  }

  const backend: FileBackend = {
    put: async (...call) => toFileInfo(await put(...call)),
    async call({ type, name, after, limit }, signal) {
      if (signal?.aborted) throw toAbortError(signal.reason);
      if (type === "list") return catalog.list(name, after, limit).map(toFileInfo);
      const file = catalog.find(name);
      if (type === "stat") return file && toFileInfo(file);
      if (file?.uploadedAt !== undefined) throw createUndeletableError();
      return file !== undefined && apply({ type: "delete", id: file.id }) === file.id;
    },
    async *open({ name, start, end = Infinity }) {
      const file = catalog.find(name);
      if (file === undefined) throw createNotFoundError(name, false);
      const bytes = (contents.get(file) as Uint8Array).subarray(start, end + 1);
      yield file;
      for (let at = 0; at < bytes.length; at += chunkBytes)
        yield copyBytes(bytes.subarray(at, at + chunkBytes));
    },
  };
  return createFiles(backend, systemScheduler);
}

async function readWhole(source: PutSource, signal: AbortSignal): Promise<Uint8Array> {
  try {
    const inline = await source.readInline(signal);
    const bytes = inline ?? concatBytes(await Array.fromAsync(source.read(signal), copyBytes));
    signal.throwIfAborted();
    return bytes;
  } catch (error) {
    throw signal.aborted ? toAbortError(signal.reason) : error;
  }
}
