import { copyToOwnBuffer } from "@octopii/common";
import type { FileCatalog } from "../../replication/file-catalog.ts";

const maxCacheBytes = 16 * 1024 * 1024;
const maxFileBytes = 256 * 1024;
/** The memory of an entry besides its content, which bounds the number of tiny files. */
const entryBytes = 512;

/**
 * The verified content of the small files that were downloaded last. Opening, reading and verifying
 * such a file costs about as much as the rest of its download.
 *
 * An ID's content never changes, so an entry cannot be stale. It is dropped when the file leaves
 * the catalog, so the cache never has content that a purge must erase.
 */
export class FileCache {
  readonly #catalog: FileCatalog;
  /** The least recently used comes first. */
  readonly #contents = new Map<string, Uint8Array>();
  #bytes = 0;

  constructor(catalog: FileCatalog) {
    this.#catalog = catalog;
    catalog.subscribe((change) => {
      if (change.type === "removed") this.#delete(change.file.id);
      if (change.type === "restored") for (const id of this.#contents.keys()) this.#delete(id);
    });
  }

  /** Returns a copy of the bytes from `start` up to, but not including, `end`. */
  read(id: string, start: number, end: number): Uint8Array | undefined {
    const content = this.#contents.get(id);
    if (content === undefined) return undefined;
    this.#contents.delete(id);
    this.#contents.set(id, content);
    return copyToOwnBuffer(content.subarray(start, end));
  }

  /** Keeps a copy of `bytes` if they are the whole of a small file that is still in the catalog. */
  offer(id: string, bytes: Uint8Array): void {
    if (bytes.length > maxFileBytes || bytes.length !== this.#catalog.get(id)?.size) return;
    if (this.#contents.has(id)) return;
    this.#contents.set(id, copyToOwnBuffer(bytes));
    this.#bytes += entryBytes + bytes.length;
    for (const oldest of this.#contents.keys()) {
      if (this.#bytes <= maxCacheBytes) break;
      this.#delete(oldest);
    }
  }

  #delete(id: string): void {
    const content = this.#contents.get(id);
    if (content === undefined) return;
    this.#contents.delete(id);
    this.#bytes -= entryBytes + content.length;
  }
}
