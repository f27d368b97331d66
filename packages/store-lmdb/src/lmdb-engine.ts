import { getErrorMessage } from "@octopii/common";
import { type Engine, type EngineReader, type EngineSnapshot, StoreError } from "@octopii/store";
import { RowFile } from "./adapters/row-file.js";
import { createWriteBuffer, overlay } from "./write-buffer.js";

/**
 * Creates an engine that keeps its rows in LMDB, in the folder `state` of the node's data
 * directory. Each node needs its own. A storage error has the code `OCTOPII_INTERNAL`,
 * and fails the start or stops the node.
 */
export function lmdbEngine(): Engine {
  return new LmdbEngine();
}

class LmdbEngine implements Engine {
  readonly persistence: NonNullable<Engine["persistence"]> = {
    open: (directory) => this.#open(directory),
    persist: (checkpoint) => this.#persist(checkpoint),
    close: () => this.close(),
  };
  #directory = "";
  #file: RowFile | null = null;
  #buffer = createWriteBuffer();
  /** The writes of the running commit. They stay readable here until LMDB can read them. */
  #committing = createWriteBuffer();
  #reader: EngineReader | null = null;

  get(key: string): Uint8Array | undefined {
    return this.#getReader().get(key);
  }

  range(from: string, to: string, reverse: boolean): Iterable<[string, Uint8Array]> {
    return this.#getReader().range(from, to, reverse);
  }

  put(key: string, value: Uint8Array): void {
    this.#buffer.set(key, value);
  }

  delete(key: string): void {
    this.#buffer.set(key, null);
  }

  snapshot(): EngineSnapshot {
    const stored = this.#getFile().snapshot();
    const reader = overlay(this.#buffer.clone(), overlay(this.#committing, stored));
    return { ...reader, release: stored.release };
  }

  restore(rows: AsyncIterable<[string, Uint8Array][]>): Promise<void> {
    return this.#getFile().replace(rows, () => this.#dropBuffers());
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    this.#dropBuffers();
    await file?.close();
  }

  async #open(directory: string): Promise<Uint8Array | null> {
    if (this.#file !== null) {
      const message = `This engine is already open in ${this.#directory}. Call lmdbEngine() once for each node.`;
      throw new StoreError("OCTOPII_INTERNAL", message);
    }
    this.#directory = directory;
    try {
      this.#file = new RowFile(directory);
      return this.#file.readCheckpoint();
    } catch (error) {
      await this.close();
      throw this.#wrapError("open", error);
    }
  }

  async #persist(checkpoint: Uint8Array): Promise<void> {
    const file = this.#getFile();
    this.#committing = this.#buffer;
    this.#buffer = createWriteBuffer();
    this.#reader = null;
    await file.commit(this.#committing.entries(), checkpoint).catch((error: unknown) => {
      throw this.#wrapError("write to", error);
    });
    this.#committing = createWriteBuffer();
    this.#reader = null;
  }

  #dropBuffers(): void {
    this.#buffer = createWriteBuffer();
    this.#committing = createWriteBuffer();
    this.#reader = null;
  }

  #getReader(): EngineReader {
    this.#reader ??= overlay(
      this.#buffer,
      overlay(this.#committing, this.#getFile().createReader()),
    );
    return this.#reader;
  }

  #getFile(): RowFile {
    if (this.#file !== null) return this.#file;
    const message = "The LMDB engine is not open. Use the store while its node is running.";
    throw new StoreError("OCTOPII_INTERNAL", message);
  }

  #wrapError(action: string, cause: unknown): StoreError {
    const message = `Cannot ${action} the LMDB database in ${this.#directory}: ${getErrorMessage(cause)}. Check the free space and permissions. If the files are damaged, delete that folder; the node rebuilds it at its next start.`;
    return new StoreError("OCTOPII_INTERNAL", message, { cause });
  }
}
