import { fileConcurrency, forEachConcurrently } from "../concurrency.ts";
import { createLocalError, createStorageError, LaneError } from "../errors.ts";
import { temporaryPrefix } from "../name.ts";
import { TreeDigest } from "../protocol/tree-digest.ts";
import { type Batch, type BatchContext, hashFile } from "./batch-files.ts";

/** A batch that is saved to a staging directory. */
export interface StagedBatch {
  readonly directoryId: string;
  readonly isLast: boolean;
  /** Aborts the batch, and resolves once it has stopped writing. */
  readonly stop: (reason: LaneError) => Promise<unknown>;
}

/**
 * Gives the last batch of a directory exclusive use of its staging directory.
 *
 * Overlapping calls of one peer can share a staging directory. A batch of the slower call could
 * change the tree after its verification, or keep writing to a file that has moved into the live
 * tree. The last batch therefore stops the others, and none starts until its handler has finished.
 */
export class StagingGuard {
  readonly #batches = new Set<StagedBatch>();

  /** @throws {LaneError} `BUSY` */
  async enter(batch: StagedBatch): Promise<void> {
    const others = [...this.#batches].filter((other) => other.directoryId === batch.directoryId);
    if (others.some(({ isLast }) => isLast)) throw createBusyError();
    this.#batches.add(batch);
    if (batch.isLast) await Promise.all(others.map((other) => other.stop(createBusyError())));
  }

  leave(batch: StagedBatch): void {
    this.#batches.delete(batch);
  }
}

const createBusyError = (): LaneError =>
  new LaneError("OCTOPII_LANE_BUSY", "Another call is completing the same directory. Retry later.");

/**
 * Checks that a staging directory holds exactly the tree that its last batch describes.
 * @throws {LaneError} `CORRUPT`, `PROTOCOL`, `STORAGE_FAILED`
 */
export async function verifyStagedTree(
  context: BatchContext,
  { root, entries }: Batch,
): Promise<void> {
  // Any other entry would be added after this check.
  if (!entries.every(({ isFinal }) => isFinal))
    throw new LaneError("OCTOPII_LANE_PROTOCOL", "The last batch of a directory adds entries.");
  const checksum = await hashTree(context, root).catch((cause: unknown) => {
    context.signal.throwIfAborted();
    throw createStorageError(root, "verify", cause);
  });
  if (checksum === entries.at(-1)?.checksum) return;
  throw createLocalError(
    "OCTOPII_LANE_CORRUPT",
    `${root} has missing, changed or additional entries. Remove it, and send the directory again.`,
    "the staged tree differs from the source; send it again",
  );
}

/** Also removes the partial files of earlier attempts, which must not be published. */
async function hashTree(context: BatchContext, root: string): Promise<string> {
  const { fileSystem, signal, onWork } = context;
  const digest = new TreeDigest();
  const waiting = [""];
  const visit = async (path: string): Promise<void> => {
    signal.throwIfAborted();
    onWork();
    const location = path === "" ? root : `${root}/${path}`;
    const stats = await fileSystem.stat(location, { followLinks: false });
    if (stats.isDirectory) {
      digest.add({ path });
      for (const name of await fileSystem.readDirectory(location)) {
        if (name.startsWith(temporaryPrefix)) await fileSystem.remove(`${location}/${name}`);
        else waiting.push(path === "" ? name : `${path}/${name}`);
      }
    } else if (stats.isFile) {
      const file = await fileSystem.open(location, { mode: "read" });
      try {
        digest.add({ path, checksum: await hashFile(context, file, stats.size) });
      } finally {
        await file.close();
      }
    } else {
      // A special file gets the empty target, which no accepted link has.
      const target = stats.isSymbolicLink ? await fileSystem.readSymbolicLink?.(location) : "";
      digest.add({ path, target: target ?? "" });
    }
  };
  while (waiting.length > 0) await forEachConcurrently(waiting.splice(0), fileConcurrency, visit);
  return digest.toHex();
}
