import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { getErrorCode } from "../../../packages/internal/common/src/index.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";

/** A watcher reopens its feed after this many changes, to test resuming within a revision. */
const changesPerWatch = 21;
const retryMs = 100;

/**
 * A store in which each revision that writes to `journal` sets two rows to the next two numbers.
 */
interface Journal {
  watch(
    table: "journal",
    options: { after: string; progress: true; prefix?: string },
  ): AsyncIterable<{
    readonly position: string;
    readonly revision?: number;
    readonly modRevision?: number;
    readonly key?: string | undefined;
    readonly value?: number | undefined;
  }>;
}

interface Watcher {
  /** Selects one of the two rows. Default: both. */
  readonly prefix: "second" | undefined;
  position: number;
  /** The last revision whose changes have all arrived. */
  revision: number;
  /** The position of the last change or progress, from which the watch resumes. */
  after: string;
  lastError: string;
}

/**
 * Watches the journal on every node and client. Checks for gaps and duplicates, and that no change
 * follows a report of progress that covers it.
 */
export class FeedChecker {
  readonly #watchers = new WeakMap<Journal, Watcher[]>();
  #violation: OracleViolation | null = null;

  /** Watches from the first revision until `store` is closed or its process dies. */
  watch(store: Journal, scheduler: Scheduler): void {
    const watchers = ([undefined, "second"] as const).map((prefix) => ({
      prefix,
      position: 0,
      revision: 0,
      after: "0",
      lastError: "no error",
    }));
    this.#watchers.set(store, watchers);
    for (const watcher of watchers) this.#follow(store, watcher, scheduler);
  }

  #follow(store: Journal, watcher: Watcher, scheduler: Scheduler): void {
    const open = (): void =>
      void this.#read(store, watcher).then(
        (isPaused) => isPaused && open(),
        (error: unknown) => {
          watcher.lastError = String(error);
          if (getErrorCode(error) !== "OCTOPII_CLOSED") scheduler.setTimer(retryMs, open);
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
    const watcher = this.#watchers.get(store)?.find((one) => one.position < position);
    if (watcher === undefined) return null;
    return `change ${watcher.position + 1} of the feed (${watcher.lastError})`;
  }

  /** @returns whether the feed should be reopened. */
  async #read(store: Journal, watcher: Watcher): Promise<boolean> {
    const { prefix, after } = watcher;
    const options = { after, progress: true as const, ...(prefix && { prefix }) };
    for await (const event of store.watch("journal", options)) {
      const { key, value = 0 } = event;
      const revision = event.modRevision ?? (event.revision as number);
      watcher.after = event.position;
      const isInOrder = revision > watcher.revision;
      if (key === undefined && isInOrder && watcher.position % 2 === 0) {
        watcher.revision = revision;
        continue;
      }
      watcher.position += prefix === undefined ? 1 : 2;
      if (value !== watcher.position || !isInOrder) {
        const received = key === undefined ? "progress" : `change ${value}`;
        const message = `a watcher expected change ${watcher.position} after revision ${watcher.revision}, but received ${received} at revision ${revision}`;
        this.#violation ??= new OracleViolation("feed", message);
        return false;
      }
      if (value % 2 === 0) watcher.revision = revision;
      if (value % changesPerWatch === 0) return true;
    }
    return false;
  }
}
