import type { File, Logger } from "@octopii/interfaces";
import type { GroupId, SnapshotMetadata, SnapshotWriter } from "@octopii/raft";
import type { SnapshotDirectory, TemporaryFile } from "./snapshot-directory.js";
import {
  checksumBytes,
  chunkLengthBytes,
  chunkOverheadBytes,
  computeChunkChecksum,
  encodeFooter,
  encodeHeader,
  maxChunkBytes,
} from "./snapshot-format.js";

/**
 * Fsync after this many bytes, so that neither the final fsync nor the WAL's fsyncs on the same
 * disk wait for gigabytes.
 */
export const maxUnsyncedBytes: number = 8 * 1024 * 1024;

/**
 * Chunks queue behind a running write, up to this size, and then share one. In a busy process each
 * write takes a turn of the event loop, however small it is.
 */
const maxQueuedBytes = 4 * 1024 * 1024;

/**
 * Starts writing a snapshot to a temporary file.
 * @throws {RangeError} if the configuration is invalid; or the file system's error.
 */
export async function createSnapshotWriter(
  directory: SnapshotDirectory,
  group: GroupId,
  metadata: SnapshotMetadata,
  logger: Logger,
): Promise<SnapshotWriter> {
  const header = encodeHeader(group, metadata);
  const writer = new FileSnapshotWriter(directory, await directory.create(group, metadata), {
    group,
    metadata,
    header,
    logger,
  });
  try {
    await writer.begin();
    return writer;
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

interface WriterOptions {
  readonly group: GroupId;
  readonly metadata: SnapshotMetadata;
  readonly header: Uint8Array;
  readonly logger: Logger;
}

/**
 * Runs calls in sequence. After a failure, every call except `abort` rejects with the same error.
 */
class FileSnapshotWriter implements SnapshotWriter {
  readonly #directory: SnapshotDirectory;
  readonly #file: File;
  readonly #path: string;
  readonly #options: WriterOptions;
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
  #checksum: Uint8Array;
  #chunks = 0;
  #bytes = 0;
  #state: "open" | "committed" | "aborted" = "open";
  /**
   * The most recent operation. Each one chains on it, so a failure propagates to all later ones.
   */
  #last: Promise<void> = Promise.resolve();
  #aborting: Promise<void> | null = null;

  constructor(directory: SnapshotDirectory, { file, path }: TemporaryFile, options: WriterOptions) {
    this.#directory = directory;
    this.#file = file;
    this.#path = path;
    this.#options = options;
    this.#checksum = options.header.subarray(-checksumBytes);
  }

  begin(): Promise<void> {
    return this.#next(() => this.#append([this.#options.header]));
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
      await this.#append([
        encodeFooter({ chunks: this.#chunks, bytes: this.#bytes }, this.#checksum),
      ]);
      await this.#file.sync();
      await this.#file.close();
      await this.#directory.publish(this.#path, this.#options.group, this.#options.metadata);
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
    await this.#file.close().catch((error: unknown) => {
      this.#options.logger.warn(
        { path: this.#path, error },
        "Failed to close the file of an aborted snapshot",
      );
    });
    await this.#directory.discard(this.#path, this.#options.group);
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
    this.#checksum = computeChunkChecksum(
      this.#checksum,
      this.#block.subarray(chunkLengthBytes, end),
    );
    this.#block.set(this.#checksum, end);
    this.#queued.push(this.#block.subarray(0, end + checksumBytes));
    this.#chunks += 1;
    this.#bytes += this.#filled;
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
