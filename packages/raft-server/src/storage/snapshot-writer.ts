import type { File } from "@octopii/interfaces";
import type { SnapshotWriter } from "@octopii/raft";
import type { TemporaryFile } from "./snapshot-directory.ts";
import {
  ChecksumChain,
  checksumBytes,
  chunkLengthBytes,
  chunkOverheadBytes,
  maxChunkBytes,
} from "./snapshot-format.ts";

/**
 * Fsync after this many bytes, so that neither the final fsync nor the WAL's fsyncs on the same
 * disk wait for gigabytes.
 */
const maxUnsyncedBytes = 8 * 1024 * 1024;

/**
 * Chunks queue behind a running write, up to this size, and then share one. In a busy process each
 * write takes a turn of the event loop, however small it is.
 */
const maxQueuedBytes = 4 * 1024 * 1024;

/**
 * Writes a snapshot to a temporary file. Runs calls in sequence. After a failure, every call except
 * `abort` rejects with the same error.
 */
export class FileSnapshotWriter implements SnapshotWriter {
  readonly #file: File;
  readonly #temporary: TemporaryFile;
  readonly #chain: ChecksumChain;
  /**
   * The chunk being filled, with space for its length and checksum. It grows on demand, because
   * many states are small.
   */
  #block: Uint8Array = new Uint8Array(0);
  #filled = 0;
  #queued: Uint8Array[] = [];
  /** The blocks of chunks that have been written, for reuse. */
  readonly #spareBlocks: Uint8Array[] = [];
  /** Writes the queued chunks. It stays set after a failure, which it then reports. */
  #flushing: Promise<void> | null = null;
  #position = 0;
  #unsynced = 0;
  #state: "open" | "committed" | "aborted" = "open";
  /**
   * The most recent operation. Each one chains on it, so a failure propagates to all later ones.
   */
  #last: Promise<void> = Promise.resolve();
  #aborting: Promise<void> | null = null;

  private constructor(temporary: TemporaryFile, header: Uint8Array) {
    this.#file = temporary.file;
    this.#temporary = temporary;
    this.#chain = new ChecksumChain(header.subarray(-checksumBytes));
  }

  /** Writes the header. Discards the file if that fails. */
  static async start(temporary: TemporaryFile, header: Uint8Array): Promise<SnapshotWriter> {
    const writer = new FileSnapshotWriter(temporary, header);
    try {
      await writer.#append([header]);
      return writer;
    } catch (error) {
      await writer.abort();
      throw error;
    }
  }

  write(chunk: Uint8Array): Promise<void> {
    return this.#next(async () => {
      for (let taken = 0; taken < chunk.length;) {
        const part = chunk.subarray(taken, taken + maxChunkBytes - this.#filled);
        this.#reserve(this.#filled + part.length);
        this.#block.set(part, chunkLengthBytes + this.#filled);
        this.#filled += part.length;
        taken += part.length;
        if (this.#filled === maxChunkBytes) await this.#appendChunk();
      }
    });
  }

  commit(): Promise<void> {
    return this.#next(async () => {
      if (this.#filled > 0) await this.#appendChunk();
      await this.#flushing;
      await this.#append([this.#chain.footer]);
      await this.#file.sync();
      await this.#file.close();
      await this.#temporary.publish();
      this.#state = "committed";
    });
  }

  abort(): Promise<void> {
    // Wait for the pending operation: the file must not be closed during a write.
    this.#aborting ??= this.#last.then(
      () => this.#abort(),
      () => this.#abort(),
    );
    return this.#aborting;
  }

  async #abort(): Promise<void> {
    if (this.#state === "committed") return;
    this.#state = "aborted";
    this.#queued = [];
    await this.#flushing?.catch(() => undefined);
    await this.#temporary.discard();
  }

  #next(operation: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(() => {
      if (this.#state !== "open")
        throw new Error(`The snapshot writer is already ${this.#state}. Create a new one.`);
      return operation();
    });
    return this.#last;
  }

  #reserve(dataBytes: number): void {
    if (dataBytes + chunkOverheadBytes <= this.#block.length) return;
    const grown = new Uint8Array(Math.min(maxChunkBytes, 4 * dataBytes) + chunkOverheadBytes);
    grown.set(this.#block);
    this.#block = grown;
  }

  async #appendChunk(): Promise<void> {
    const end = chunkLengthBytes + this.#filled;
    new DataView(this.#block.buffer).setUint32(0, this.#filled, true);
    this.#block.set(this.#chain.add(this.#block.subarray(chunkLengthBytes, end)), end);
    this.#queued.push(this.#block.subarray(0, end + checksumBytes));
    this.#filled = 0;
    this.#block = this.#spareBlocks.pop() ?? new Uint8Array(0);
    if (this.#flushing === null) {
      this.#flushing = this.#flush();
      // A later call reports the failure.
      this.#flushing.catch(() => undefined);
    }
    if (this.#queued.length * maxChunkBytes >= maxQueuedBytes) await this.#flushing;
  }

  async #flush(): Promise<void> {
    while (this.#queued.length > 0) {
      const chunks = this.#queued.splice(0);
      await this.#append(chunks);
      for (const { buffer } of chunks) this.#spareBlocks.push(new Uint8Array(buffer));
    }
    this.#flushing = null;
  }

  async #append(parts: readonly Uint8Array[]): Promise<void> {
    await this.#file.write(parts, this.#position);
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    this.#position += bytes;
    this.#unsynced += bytes;
    if (this.#unsynced < maxUnsyncedBytes) return;
    await this.#file.sync();
    this.#unsynced = 0;
  }
}
