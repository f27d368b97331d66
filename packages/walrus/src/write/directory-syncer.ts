import type { FileSystem } from "@octopii/interfaces";

/**
 * Serialises the fsyncs of a log's directory. A failed fsync may mark concurrent changes as clean,
 * so a later one could succeed without writing them. After one failure, all later calls therefore
 * fail too.
 */
export class DirectorySyncer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #last: Promise<void> = Promise.resolve();

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  /** Makes all earlier file creations, renames and removals durable. */
  sync(): Promise<void> {
    const synced = this.#last.then(() => this.#fileSystem.syncDirectory(this.#directory));
    this.#last = synced.catch((error: unknown) => {
      if (!isOutOfDescriptors(error)) throw error;
    });
    // The next `sync()` reports the failure.
    this.#last.catch(() => undefined);
    return synced;
  }
}

/**
 * Whether the process or system ran out of file descriptors. The fsync then never ran, so retrying
 * is safe.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return code === "EMFILE" || code === "ENFILE";
}
