import type { File, FileSystem, Logger } from "@octopii/interfaces";
import { getSystemCode } from "../error-details.js";
import { LaneError } from "../errors.js";

/** The content of an outgoing transfer. */
export interface Source {
  readonly size: number;
  /** Reads exactly `length` bytes at `offset`, or throws. The caller must not modify them. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** @throws {LaneError} `SOURCE_CHANGED` if the size has changed since the source was opened. */
  checkSize(): Promise<void>;
  /** Never rejects. */
  close(): Promise<void>;
}

/** Creates a source that reads from `bytes` without copying. */
export function createMemorySource(bytes: Uint8Array): Source {
  return {
    size: bytes.length,
    read: async (offset, length) => bytes.subarray(offset, offset + length),
    checkSize: async () => undefined,
    close: async () => undefined,
  };
}

/**
 * Opens a file as a source.
 * @throws {LaneError} `SOURCE_MISSING`, `SOURCE_FAILED`
 */
export async function openFileSource(
  fileSystem: FileSystem,
  path: string,
  logger: Logger,
): Promise<Source> {
  const file = await fileSystem.open(path, { mode: "read" }).catch((error: unknown) => {
    const isMissing = getSystemCode(error) === "ENOENT";
    throw new LaneError(
      `OCTOPII_LANE_SOURCE_${isMissing ? "MISSING" : "FAILED"}`,
      `Failed to open ${path} (${getSystemCode(error)}). Check the path.`,
      { cause: error },
    );
  });
  const source = new FileSource(file, path, logger);
  try {
    await source.measure();
  } catch (error) {
    await source.close();
    throw error;
  }
  return source;
}

class FileSource implements Source {
  size = 0;
  readonly #file: File;
  readonly #path: string;
  readonly #logger: Logger;
  /** The last file operation, which must finish before the handle is closed. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(file: File, path: string, logger: Logger) {
    this.#file = file;
    this.#path = path;
    this.#logger = logger;
  }

  async measure(): Promise<void> {
    this.size = await this.#run(() => this.#file.size());
    if (this.size === 0) await this.#assertEmpty();
  }

  /**
   * Pipes and generated files, such as those in /proc, report a size of 0 and would arrive empty.
   */
  async #assertEmpty(): Promise<void> {
    const count = await this.#file.read(new Uint8Array(1), 0).catch(getSystemCode);
    if (count === 0) return;
    const message = `Cannot determine the size of ${this.#path}; it may be a pipe. Copy it to a regular file first.`;
    throw new LaneError("OCTOPII_LANE_SOURCE_FAILED", message);
  }

  async read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    const count = await this.#run(() => this.#file.read(bytes, offset));
    if (count < length) throw this.#changed(offset + count);
    return bytes;
  }

  async checkSize(): Promise<void> {
    const size = await this.#run(() => this.#file.size());
    if (size !== this.size) throw this.#changed(size);
  }

  async close(): Promise<void> {
    try {
      await this.#last;
      await this.#file.close();
    } catch (error) {
      this.#logger.warn({ path: this.#path, error }, "Failed to close a source file");
    }
  }

  async #run<Value>(operation: () => Promise<Value>): Promise<Value> {
    const result = operation();
    this.#last = result.catch(() => undefined);
    try {
      return await result;
    } catch (error) {
      const message = `Failed to read ${this.#path} (${getSystemCode(error)}). Check the disk.`;
      throw new LaneError("OCTOPII_LANE_SOURCE_FAILED", message, { cause: error });
    }
  }

  #changed(size: number): LaneError {
    const message = `${this.#path} changed size from ${this.size} to ${size} bytes during the transfer. Retry when it is not being written.`;
    return new LaneError("OCTOPII_LANE_SOURCE_CHANGED", message);
  }
}
