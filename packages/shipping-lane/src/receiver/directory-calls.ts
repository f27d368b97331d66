import type { FileSystem } from "@octopii/interfaces";
import { createLocalError, createStorageError, getSystemCode, type LaneError } from "../errors.ts";
import { type Entry, isDirectory, isLastBatch } from "../protocol/frames.ts";
import { type Batch, resolveEntry } from "./batch-files.ts";

/** A call that fails never sends its last batch, so the oldest are forgotten above this number. */
const maxCalls = 1_024;

interface Call {
  readonly root: string;
  /** The first file or link that was saved, or until then the first subdirectory. */
  firstEntry: Entry | undefined;
}

/**
 * Checks that the batches of a `sendDirectory()` call add up to one tree.
 *
 * The offer handler runs for each batch. A handler that creates a new target or clears the old one
 * would discard the earlier batches, and the last one would report a complete directory. Reading
 * the whole tree again is costly, so only a staging directory gets that check. For other targets,
 * this class checks that the path stays the same, and that the first saved entry is still there.
 */
export class DirectoryCalls {
  readonly #fileSystem: FileSystem;
  readonly #calls = new Map<string, Call>();

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  /** @throws {LaneError} `CORRUPT`, `STORAGE_FAILED` */
  async check(callId: string, { root }: Batch): Promise<void> {
    const call = this.#calls.get(callId);
    if (call === undefined) return;
    if (call.root !== root) throw createMovedError(root, call.root);
    if (call.firstEntry === undefined) return;
    const path = resolveEntry(root, call.firstEntry);
    await this.#fileSystem.stat(path, { followLinks: false }).catch((cause: unknown) => {
      if (getSystemCode(cause) === "ENOENT") throw createRemovedError(root, path);
      throw createStorageError(path, "check for", cause);
    });
  }

  /** Records a batch that has been saved. `links` excludes the links that were refused. */
  record(callId: string, { root, entries, isStaged }: Batch, links: readonly Entry[]): void {
    const call = this.#calls.get(callId) ?? { root, firstEntry: undefined };
    this.#calls.delete(callId);
    if (isStaged || isLastBatch(entries)) return;
    if (call.firstEntry === undefined || isDirectory(call.firstEntry)) {
      const file = entries.find(({ size }) => size !== null) ?? links[0];
      const subdirectory = entries.find((entry) => isDirectory(entry) && entry.path !== "");
      call.firstEntry = file ?? call.firstEntry ?? subdirectory;
    }
    this.#calls.set(callId, call);
    const [oldest] = this.#calls.keys();
    if (oldest !== undefined && this.#calls.size > maxCalls) this.#calls.delete(oldest);
  }
}

function createMovedError(root: string, earlierRoot: string): LaneError {
  return createLocalError(
    "OCTOPII_LANE_CORRUPT",
    `${root} lacks the earlier batches of its directory: they were saved to ${earlierRoot}. onOffer runs for each batch, so save all of them to one path, such as one with offer.directoryId.`,
    "its handler did not keep the earlier batches of the directory in one place",
  );
}

function createRemovedError(root: string, path: string): LaneError {
  const cause = "another program, or by onOffer, which runs for each batch";
  const remedy = "Leave the files until the directory is complete, or send each with sendFile()";
  return createLocalError(
    "OCTOPII_LANE_CORRUPT",
    `${root} lacks the earlier batches of its directory: ${path} was removed by ${cause}. ${remedy}.`,
    `a file of the earlier batches was removed by ${cause}. ${remedy}`,
  );
}
