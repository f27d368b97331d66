import type { Logger, PeerIdentity } from "@octopii/interfaces";
import type { FileStep, StepResult } from "@octopii/system";
import { getSystemCode } from "../errors.js";
import { dirName } from "../name.js";
import type { Entry } from "../protocol/frames.js";
import {
  type Batch,
  type BatchContext,
  createEntryError,
  createExistsError,
  findUnusedPaths,
  resolveEntry,
  runBatchJob,
} from "./batch-files.js";
import { mayKeepAttributes } from "./file-target.js";
import type { PartialFileStore } from "./partial-file-store.js";

/** The dependencies of {@link saveSmallFiles}. */
export interface SmallFileContext extends BatchContext {
  readonly partials: PartialFileStore;
  readonly logger: Logger;
  readonly peer: PeerIdentity;
}

interface StagedFile {
  readonly entry: Entry;
  readonly path: string;
  readonly key: string;
  readonly temporary: string;
}

/**
 * Writes and fsyncs the entries under temporary names, and then renames them. The caller must
 * confirm their directory entries, with `context` as the creator.
 * @param content - The content of all entries, in order.
 * @throws {LaneError} `EXISTS`, `NAME_INVALID`, `STORAGE_FAILED`
 */
export async function saveSmallFiles(
  context: SmallFileContext,
  batch: Batch,
  content: Uint8Array,
): Promise<void> {
  const { partials, peer } = context;
  const files = batch.entries.map((entry) => {
    const path = resolveEntry(batch.root, entry);
    const key = partials.computeKey(peer, path);
    return { entry, path, key, temporary: partials.reserve(dirName(path), key) };
  });
  try {
    // An earlier attempt may have sent one of these files alone, and left a partial file. The whole
    // content is in memory now, so that file is not needed.
    for (const { path, key } of files) {
      const outdated = await partials.find(dirName(path), key);
      if (outdated !== null) await partials.remove(outdated.path);
      context.onWork();
    }
    await writeFiles(context, batch, files, content);
    await renameFiles(context, batch, files);
    for (const { temporary } of files) partials.release(temporary);
  } catch (error) {
    for (const { temporary } of files) {
      await partials.remove(temporary);
      context.onWork();
    }
    for (const directory of new Set(files.map(({ path }) => dirName(path))))
      await partials.clearIfFull(directory, error);
    throw error;
  }
}

async function writeFiles(
  context: SmallFileContext,
  batch: Batch,
  files: readonly StagedFile[],
  content: Uint8Array,
): Promise<void> {
  let end = 0;
  const sequences = files.map(({ entry, temporary }): FileStep[] => {
    const start = end;
    end += entry.size ?? 0;
    const permissions = entry.attributes.permissions & batch.maxPermissions;
    return [
      // The file stays private until it is complete.
      ["open", temporary, "create", permissions & 0o600],
      ["write", start, end],
      // Follows links. The result shows whether another program has replaced the file, and which
      // mode it keeps if the next step fails.
      ["stat", temporary, true],
      ["setAttributes", { permissions, modifiedAtMs: entry.attributes.modifiedAtMs }],
      ["sync"],
    ];
  });
  const results = await runBatchJob(context, batch, sequences, content);
  for (const [at, { entry, path }] of files.entries()) {
    const { error, stats, attributesError } = results[at] as StepResult;
    if (error !== undefined) throw createEntryError(entry, path, error);
    if (!stats?.isFile) throw createEntryError(entry, path, { code: "ESTALE" });
    if (attributesError === undefined) continue;
    if (!mayKeepAttributes(stats, batch.maxPermissions, attributesError))
      throw createEntryError(entry, path, attributesError);
    context.logger.warn(
      { path, err: attributesError },
      "Failed to preserve the attributes of a file",
    );
  }
}

async function renameFiles(
  context: SmallFileContext,
  batch: Batch,
  files: readonly StagedFile[],
): Promise<void> {
  // After a failed directory fsync, `DirectorySyncer` removes the files that this batch created. A
  // file that replaced another must stay, so it is tracked without a creator.
  const isUnused = batch.replace ? await findUnusedPaths(context, batch) : files.map(() => true);
  const sequences = files.map(({ temporary, path }): FileStep[] => {
    const rename: FileStep = ["rename", temporary, path];
    // Another program may have created the destination since the batch was prepared.
    return batch.replace ? [rename] : [["expectUnused", path], rename];
  });
  const renaming = runBatchJob(context, batch, sequences);
  await Promise.all(
    files.map(({ entry, path }, at) =>
      context.directories.track(path, isUnused[at] ? context : null, async () => {
        const { error } = (await renaming)[at] as StepResult;
        if (error === undefined) return;
        const exists = getSystemCode(error) === "EEXIST";
        throw createEntryError(entry, path, exists ? createExistsError(path) : error);
      }),
    ),
  );
}
