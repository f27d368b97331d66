import { getErrorCode } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { ioError, type WalrusError } from "../errors.js";
import { segmentName, temporarySuffix } from "../format/format.js";
import type { WalrusConfig } from "../options.js";
import type { SegmentFiles } from "../read/segment-files.js";
import type { LogState } from "../state/log-state.js";
import { type DirectorySyncer, isOutOfDescriptors, removeIfExists } from "../write/atomic-file.js";

export interface SegmentRemoverDependencies {
  readonly config: WalrusConfig;
  readonly fileSystem: FileSystem;
  readonly directorySyncer: DirectorySyncer;
  readonly state: LogState;
  readonly files: SegmentFiles;
  readonly findOwnershipError: () => WalrusError | null;
  readonly poison: (error: WalrusError) => void;
}

/** Removes the files of dead segments. */
export class SegmentRemover {
  readonly #context: SegmentRemoverDependencies;
  /** The temporary file of a removed segment, if it could not be deleted yet. */
  #leftOver: string | null = null;

  constructor(context: SegmentRemoverDependencies) {
    this.#context = context;
  }

  /**
   * Removes the oldest segment durably, so that a crash cannot leave a gap. The file is deleted
   * only after its rename is durable; see `removeTemporaries` for the reason. Returns false if a
   * failure poisoned the log.
   */
  async removeOldest(): Promise<boolean> {
    const { config, directorySyncer, files, state, poison } = this.#context;
    const number = state.segments.first;
    await files.retire(number);
    const lost = this.#context.findOwnershipError();
    if (lost !== null) {
      poison(lost);
      return false;
    }
    const removed = await this.#renameToTemporary(number);
    try {
      await directorySyncer.sync();
    } catch (error) {
      if (isOutOfDescriptors(error)) throw error;
      poison(ioError("sync the directory", config.directory, error, "failed"));
      return false;
    }
    state.segments.removeFirst();
    this.#leftOver = removed;
    await this.removeLeftOver();
    return true;
  }

  /** Renames a segment to its temporary name and returns the new path. */
  async #renameToTemporary(number: number): Promise<string> {
    const { config, fileSystem, files } = this.#context;
    const path = files.path(number);
    try {
      await fileSystem.rename(path, path + temporarySuffix);
    } catch (error) {
      // An earlier attempt may have succeeded even though it reported an error.
      const isGone = getErrorCode(error) === "ENOENT";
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

  /**
   * Must succeed before another segment is removed. The file no longer counts towards the log's
   * size, so disk usage would otherwise grow unnoticed.
   */
  async removeLeftOver(): Promise<void> {
    if (this.#leftOver === null) return;
    await removeIfExists(this.#context.fileSystem, this.#leftOver);
    this.#leftOver = null;
  }
}
