import type { FileRecord } from "../protocol/file-entry.ts";

/** The files that a node has only in its log, by ID. A snapshot must first save them. */
export class UnsavedFiles {
  /** Their total size. */
  bytes = 0;
  /** Called after each change, also while entries are applied. It must not throw. */
  onChange: () => void = () => undefined;
  readonly #files = new Map<string, FileRecord>();

  get size(): number {
    return this.#files.size;
  }

  has(id: string): boolean {
    return this.#files.has(id);
  }

  values(): MapIterator<FileRecord> {
    return this.#files.values();
  }

  add(file: FileRecord): void {
    this.#files.set(file.id, file);
    this.bytes += file.size;
    this.onChange();
  }

  delete(id: string): void {
    const file = this.#files.get(id);
    if (file === undefined) return;
    this.#files.delete(id);
    this.bytes -= file.size;
    this.onChange();
  }

  clear(): void {
    this.#files.clear();
    this.bytes = 0;
    this.onChange();
  }
}
