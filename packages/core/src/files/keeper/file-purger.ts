import type { Index } from "@octopii/raft";
import { getStageIndex } from "../../protocol/file-entry.ts";
import type { FilesHost } from "../files-host.ts";
import type { LocalCopies } from "./local-copies.ts";
import type { Packer } from "./packer.ts";

interface PurgerParts {
  readonly local: Pick<
    LocalCopies,
    "copies" | "packs" | "cleaner" | "closed" | "comparisons" | "isComplete" | "track"
  >;
  readonly packer: Pick<Packer, "ids" | "peek">;
  /** The files that are being written, by ID. */
  readonly transfers: ReadonlyMap<string, unknown>;
  /** See `LoggedFiles`. */
  readonly unconfirmed: Set<string>;
}

/** Runs the cleaner, and finds deleted content that is still on the disk or on its way there. */
export class FilePurger {
  readonly #host: FilesHost;
  readonly #parts: PurgerParts;

  constructor(host: FilesHost, parts: PurgerParts) {
    this.#host = host;
    this.#parts = parts;
  }

  runRound(): void {
    const { local } = this.#parts;
    // A low disk blocks the cluster's commands, which is worse than a backup without deleted files.
    if (this.#host.group.alarms.get("diskLow")) local.copies.space.isShort = true;
    local
      .track(() => this.#cleanUp())
      .catch((error: unknown) =>
        this.#host.logger.warn({ error }, "Failed to remove a deleted file"),
      );
  }

  /**
   * Returns a check for a purge. That returns why the content of a file which was deleted up to
   * `index` may still be in the folder of the copies, or null.
   */
  findDeletedContent(index: Index): () => string | null {
    const catalog = this.#host.group.stateMachine.files;
    const { local, packer, transfers, unconfirmed } = this.#parts;
    let written = [...transfers.keys(), ...packer.ids, ...unconfirmed];
    // The cleaner records when it learns of a deleted copy, which may be later than the deletion.
    let knownIndex = Math.max(index, catalog.index);
    return () => {
      local.cleaner.isUrgent = true;
      if (written.length > 0 || local.comparisons > 0) knownIndex = Math.max(index, catalog.index);
      written = written.filter((id) => {
        if (unconfirmed.has(id)) return true;
        return catalog.isGone(id) && (transfers.has(id) || packer.peek(id));
      });
      if (local.packs.unreadable.size > 0)
        return 'a damaged pack may contain a deleted file, and stays until this node lacks no file. See "octopii files missing"';
      if (written.length === 0 && local.comparisons === 0 && local.cleaner.isClean(knownIndex))
        return null;
      return "a deleted file is still on the disk, because it is being read or its removal has failed. Check the log, and retry";
    };
  }

  async #cleanUp(): Promise<void> {
    const { raft, stateMachine } = this.#host.group;
    const { local, packer, unconfirmed } = this.#parts;
    for (const id of unconfirmed) {
      if (stateMachine.rebuilder.isRestoring || packer.peek(id) !== undefined) break;
      if (getStageIndex(id) > raft.status().appliedIndex) break;
      unconfirmed.delete(id);
      local.cleaner.review(id, true);
    }
    // An unreadable pack may have the last copy of a missing file, which an expert could rescue.
    try {
      if (local.packs.unreadable.size > 0 && local.isComplete) await local.packs.removeUnreadable();
    } finally {
      await local.cleaner.run(local.closed);
    }
  }
}
