import type { Random } from "@octopii/interfaces";
import type { IndexRange, ReadOptions } from "../../types.ts";
import type { Progress, ToolDependencies } from "../log-directory.ts";
import type { TopicSummary } from "../replay.ts";

/** The topics and entries that a repair copies into the new log. */
export interface LogContents {
  readonly topics: readonly TopicSummary[];
  /** As `Walrus.read`. */
  read(
    topic: string,
    from: number,
    options?: ReadOptions,
  ): Promise<{ readonly index: number; readonly payload: Uint8Array }[]>;
}

/** Options of `repairWalrus()`. */
export interface RepairOptions {
  /** Reports what a repair would do, and changes nothing. Default false. */
  readonly dryRun?: boolean | undefined;
  /**
   * Accepts what this and earlier repairs lost or may have lost, so that every topic can be read.
   * Default false.
   */
  readonly acceptLoss?: boolean | undefined;
  /**
   * The directory of a log to copy from, which is only read and must not be in use. The copy
   * replaces even a valid log, and gets a new ID. Default: the log that is repaired.
   */
  readonly source?: string | undefined;
  /**
   * Chooses the contents of the new log, for an application that knows which side of a gap it
   * needs. Receives the salvaged contents, which are readable until the repair ends. In them, a
   * place where entries may have been replaced also counts as a gap. The result replaces even a
   * valid log, gets a new ID and implies `acceptLoss`. If the function rejects or returns
   * nothing, the repair rejects and nothing is changed.
   */
  readonly select?: ((salvaged: LogContents) => Promise<LogContents>) | undefined;
  /** Called periodically with the number of bytes verified. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/** Injected dependencies of `repairWalrus()`. */
export interface RepairDependencies extends ToolDependencies {
  /** Generates the new ID of a log that lost data. */
  readonly random?: Random | undefined;
}

/** A range of corrupt or missing entries in one topic. */
export interface LostEntries extends IndexRange {
  readonly topic: string;
}

/** Intact entries that precede a gap in their topic, and so were moved to a topic of their own. */
export interface MovedEntries extends IndexRange {
  readonly topic: string;
  /** The topic that now has the entries, at the same indexes, and a copy of the cursors. */
  readonly movedTo: string;
  /** Whether unreadable records may have truncated some of these entries and appended others. */
  readonly mayBeReplaced: boolean;
}

/** The result of `repairWalrus()`. It does not reflect the choices of the `select` option. */
export interface RepairReport {
  /** Whether the log was replaced, or would be without `dryRun`. */
  readonly changed: boolean;
  /** The first problem found, as a sentence. Null if the log was valid. */
  readonly problem: string | null;
  /** The lost entries, as far as the remaining data identifies them. */
  readonly lost: readonly LostEntries[];
  readonly moved: readonly MovedEntries[];
  /** The topics that lost entries or may have. Reading them needs `acceptLoss`. */
  readonly suspectTopics: readonly string[];
  /** One sentence for each unreadable region or missing file that may have held other records. */
  readonly otherLosses: readonly string[];
  /** The directory with the old log and this report. Null if nothing was written. */
  readonly backup: string | null;
  /**
   * The log's new ID, which keeps callers from mistaking it for the complete log. Null in a dry
   * run, or if at most a torn write was lost, which any open would have truncated.
   */
  readonly newLogId: string | null;
}
