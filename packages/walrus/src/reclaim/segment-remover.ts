import type { FileSystem } from "@octopii/interfaces";
import { ioError, type WalrusError } from "../errors.js";
import { segmentName, temporarySuffix } from "../format/format.js";
import type { WalrusConfig } from "../options.js";
import type { SegmentFiles } from "../read/segment-files.js";
import type { LogState } from "../state/log-state.js";
import { type DirectorySyncer, isShortOfDescriptors } from "../write/directory-syncer.js";

/** What the remover works with. */
export interface SegmentRemoverParts {
  readonly config: WalrusConfig;
  readonly fileSystem: FileSystem;
  readonly names: DirectorySyncer;
  readonly state: LogState;
  readonly files: SegmentFiles;
  readonly poison: (error: WalrusError) => void;
}

/** Removes the files of segments in which nothing is live. */
export class SegmentRemover {
  readonly #parts: SegmentRemoverParts;
  /** The file of a segment that is none any more, if it could not be removed yet. */
  #leftOver: string | null = null;

  constructor(parts: SegmentRemoverParts) {
    this.#parts = parts;
  }

  /**
   * Removes the oldest segment. That is durable before it resolves, so that a crash cannot leave a gap. Its bytes go only when its name is gone
   * for certain: `removeTemporaries` says why. Gives false if the log has failed over it.
   */
  async removeOldest(): Promise<boolean> {
    const { config, names, files, state, poison } = this.#parts;
    const number = state.segments.first;
    await files.retire(number);
    const removed = await this.#takeName(number);
    try {
      await names.sync();
    } catch (error) {
      if (isShortOfDescriptors(error)) throw error;
      poison(ioError("sync the directory", config.directory, error, "failed"));
      return false;
    }
    state.segments.removeFirst();
    this.#leftOver = removed;
    await this.removeLeftOver();
    return true;
  }

  /** Gives a segment the name of what may go; gives that. */
  async #takeName(number: number): Promise<string> {
    const { config, fileSystem, files } = this.#parts;
    const path = files.path(number);
    try {
      await fileSystem.rename(path, path + temporarySuffix);
    } catch (error) {
      // An earlier try may have had its effect, though an error was all that was heard of it.
      const isGone = codeOf(error) === "ENOENT";
      if (
        !isGone ||
        !(await fileSystem.readDirectory(config.directory)).includes(
          segmentName(number) + temporarySuffix,
        )
      )
        throw error;
    }
    return path + temporarySuffix;
  }

  /** Nobody counts its bytes any more, so no other segment goes before it: the log would take more and more disk unseen. */
  async removeLeftOver(): Promise<void> {
    if (this.#leftOver === null) return;
    try {
      await this.#parts.fileSystem.remove(this.#leftOver);
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error;
    }
    this.#leftOver = null;
  }
}

function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | null)?.code;
}
