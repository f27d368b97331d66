import type { LostEntries } from "./tail-loss.js";

/** The result of `repairWalrus()`. */
export interface RepairReport {
  /** False if the log was valid and nothing was changed. */
  readonly changed: boolean;
  /** One sentence for each problem, in the order found. */
  readonly problems: readonly string[];
  /** One sentence for each action taken. */
  readonly actions: readonly string[];
  /** The directory with the originals of the changed files. Null if nothing was changed. */
  readonly backup: string | null;
  /** The lost entries, as far as the remaining data identifies them. */
  readonly lost: readonly LostEntries[];
  /** The number of bytes discarded. */
  readonly lostBytes: number;
  /** One sentence for each other loss, such as a missing file whose entries are unknown. */
  readonly otherLosses: readonly string[];
  /**
   * The log's new ID, which keeps callers from mistaking it for the complete log. Null if it kept
   * its ID, which means that at most a torn write was lost. The report lists that loss too,
   * although any open would have truncated it.
   */
  readonly newLogId: string | null;
}
