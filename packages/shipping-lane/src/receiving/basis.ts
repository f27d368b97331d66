import type { File } from "@octopii/interfaces";
import type { LanePorts } from "../ports.js";
import type { PartialFile, Partials } from "./partials.js";
import { storageFailed } from "./storage-failed.js";

/**
 * A partial file from which a transfer copies what need not be sent again; rsync's "basis file". It is only read. To go on writing it would
 * publish bytes that this transfer never wrote: they may be in the page cache alone after a flush that failed, or a process that still has the
 * file open may change them after they were checked.
 */
export class Basis {
  readonly size: number;
  readonly #path: string;
  readonly #file: File;
  readonly #partials: Partials;
  #isRemoved = false;

  constructor({ path, size }: PartialFile, file: File, partials: Partials) {
    this.size = size;
    this.#path = path;
    this.#file = file;
    this.#partials = partials;
  }

  /** Null if it cannot be opened: the transfer does without it. */
  static async open(
    { fileSystem }: LanePorts,
    partial: PartialFile,
    partials: Partials,
  ): Promise<Basis | null> {
    const file = await fileSystem.open(partial.path, { mode: "read" }).catch(() => null);
    if (file !== null) return new Basis(partial, file, partials);
    await partials.remove(partial.path);
    return null;
  }

  /** `length` bytes, which the caller owns; zeros where the file has ended. @throws {LaneError} `STORAGE_FAILED` */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    await this.#file.read(bytes, offset).catch((error: unknown) => {
      throw storageFailed(this.#path, "could not be read", error);
    });
    return bytes;
  }

  /** No later transfer finds it; this one can read it until it is closed. Never rejects. */
  async remove(): Promise<void> {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    await this.#partials.remove(this.#path);
  }

  /** Never rejects: nothing is lost with a handle that only read. */
  async close(): Promise<void> {
    await this.#file.close().catch(() => undefined);
  }
}
