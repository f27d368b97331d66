import type { FileSystem } from "@octopii/interfaces";

/**
 * Puts the names in a log's directory on stable storage, one sync after the other. A sync that fails may have taken for clean what others
 * changed meanwhile, and a later one then succeeds without having written it. So none begins before the one before has been answered, and
 * after a failure all fail.
 */
export class DirectorySyncer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #last: Promise<void> = Promise.resolve();

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  /** Every name that was given or taken before is on stable storage when this resolves. */
  sync(): Promise<void> {
    const synced = this.#last.then(() => this.#fileSystem.syncDirectory(this.#directory));
    this.#last = synced.catch((error: unknown) => {
      if (!isShortOfDescriptors(error)) throw error;
    });
    // Whoever syncs next hears of it.
    this.#last.catch(() => undefined);
    return synced;
  }
}

/** The directory could not even be opened: nothing was synced, and nothing taken for clean, so it may be tried again. */
export function isShortOfDescriptors(error: unknown): boolean {
  const { code } = (error ?? {}) as { readonly code?: unknown };
  return code === "EMFILE" || code === "ENFILE";
}
