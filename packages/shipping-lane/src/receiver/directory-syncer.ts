import type { FileSystem } from "@octopii/interfaces";

/** Wraps the error so that two failures with the same error can be distinguished. */
interface Failure {
  readonly error: unknown;
}

/**
 * Fsyncs directories for all transfers of a lane, and records failures. A failed fsync may also
 * discard other transfers' new directory entries, and their own fsyncs would then succeed without
 * them. Failures are not tracked per directory, because one directory can have several paths.
 */
export class DirectorySyncer {
  readonly #fileSystem: FileSystem;
  #lastFailure: Failure | null = null;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  /** Returns a function that throws if any directory fsync has failed since this call. */
  watch(): () => void {
    const before = this.#lastFailure;
    return () => {
      if (this.#lastFailure !== before) throw this.#lastFailure?.error;
    };
  }

  async sync(directory: string): Promise<void> {
    try {
      await this.#fileSystem.syncDirectory(directory);
    } catch (error) {
      this.#lastFailure = { error };
      throw error;
    }
  }
}
