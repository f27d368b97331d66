import type { FileSystem } from "@octopii/interfaces";

/** A flush that failed. */
interface Failure {
  readonly error: unknown;
}

/**
 * Flushes directories for all transfers of a lane. One that fails may drop the new names of other transfers with it, and their own flushes then
 * succeed without them. Directories are not told apart: one may go by several paths.
 */
export class DirectoryFlushes {
  readonly #fileSystem: FileSystem;
  #lastFailure: Failure | null = null;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  /** @returns what throws the error of a flush that has failed since this call, if one has. */
  watch(): () => void {
    const before = this.#lastFailure;
    return () => {
      if (this.#lastFailure !== before) throw this.#lastFailure?.error;
    };
  }

  async flush(directory: string): Promise<void> {
    try {
      await this.#fileSystem.syncDirectory(directory);
    } catch (error) {
      this.#lastFailure = { error };
      throw error;
    }
  }
}
