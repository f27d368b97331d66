import type { Scheduler } from "@octopii/interfaces";
import { OracleViolation } from "../oracles/violation.js";

/** A watcher reopens its feed after this many changes, to test resuming. It must be even. */
const changesPerWatch = 40;
const retryMs = 100;

/**
 * A store in which each revision that writes to `journal` sets two rows to the next two numbers.
 */
interface Journal {
  watch(
    table: "journal",
    options: { afterRevision: number },
  ): AsyncIterable<{ readonly revision: number; readonly value?: number | undefined }>;
}

interface Watcher {
  position: number;
  /** The last revision whose changes have all arrived. */
  revision: number;
  lastError: string;
}

/** Watches the journal on every node and client, and checks for gaps and duplicates. */
export class FeedChecker {
  readonly #watchers = new WeakMap<Journal, Watcher>();
  #violation: OracleViolation | null = null;

  /** Watches from the first revision until `store` is closed or its process dies. */
  watch(store: Journal, scheduler: Scheduler): void {
    const watcher = { position: 0, revision: 0, lastError: "no error" };
    this.#watchers.set(store, watcher);
    const open = (): void =>
      void this.#read(store, watcher).then(
        (isPaused) => isPaused && open(),
        (error: unknown) => {
          watcher.lastError = String(error);
          if (Object(error).code !== "OCTOPII_CLOSED") scheduler.setTimer(retryMs, open);
        },
      );
    open();
  }

  /** @throws {OracleViolation} if a watcher has seen a gap or a duplicate. */
  check(): void {
    if (this.#violation !== null) throw this.#violation;
  }

  /** Describes the watcher of `store` if it has not reached `position`. */
  findLag(store: Journal, position: number): string | null {
    const watcher = this.#watchers.get(store);
    if (watcher === undefined || watcher.position >= position) return null;
    return `change ${watcher.position + 1} of the feed (${watcher.lastError})`;
  }

  /** @returns whether the feed should be reopened. */
  async #read(store: Journal, watcher: Watcher): Promise<boolean> {
    // An error may have come between the two changes of a revision.
    watcher.position -= watcher.position % 2;
    const changes = store.watch("journal", { afterRevision: watcher.revision });
    for await (const { revision, value } of changes) {
      if (value !== ++watcher.position) {
        const message = `a watcher expected change ${watcher.position}, but received ${value} at revision ${revision}`;
        this.#violation ??= new OracleViolation("feed", message);
        return false;
      }
      if (value % 2 === 0) watcher.revision = revision;
      if (value % changesPerWatch === 0) return true;
    }
    return false;
  }
}
