import { concatBytes } from "@octopii/common";
import { type FileContent, maxLoggedBytes } from "../../protocol/file-entry.ts";
import { piecesPerBlock } from "./blocks.ts";
import type { CopyStore } from "./copy-store.ts";
import type { PackMember, PackStore } from "./pack-store.ts";

/** The copies that are read at once, and yielded together. */
const maxConcurrentCopies = 16;

/** Where a node keeps its files. */
export interface FileStores {
  readonly copies: CopyStore;
  readonly packs: PackStore;
}

/**
 * Reads many small files for a backup or another member, and yields them in groups, in any order.
 * It opens each pack once. A file that was put alone has a copy of its own, and those are read
 * several at a time.
 *
 * It skips the files that are large, missing or unreadable, and reports no damage. The caller must
 * check each SHA-256, and read the remaining files through the `CopyReader`.
 */
export async function* readSmallFiles(
  { copies, packs }: FileStores,
  files: Iterable<FileContent>,
): AsyncGenerator<PackMember[], void, void> {
  // A copy takes precedence, because it may be the repair of a damaged member of a pack.
  const { copied = [], packed = [] } = Object.groupBy(
    Iterator.from(files).filter(({ size }) => size <= maxLoggedBytes),
    ({ id }) => (copies.has(id) ? "copied" : "packed"),
  );
  yield* packs.readMany(packed.map(({ id }) => id));
  const read = (file: FileContent): Promise<PackMember[]> =>
    Array.fromAsync(copies.read(file, 0, file.size, () => piecesPerBlock)).then(
      (chunks) => [{ id: file.id, bytes: concatBytes(chunks) }],
      () => [],
    );
  for (let at = 0; at < copied.length; at += maxConcurrentCopies)
    yield (await Promise.all(copied.slice(at, at + maxConcurrentCopies).map(read))).flat();
}
