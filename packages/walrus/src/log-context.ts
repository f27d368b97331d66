import type { Clock, FileLock, Logger, Scheduler } from "@octopii/interfaces";
import type { WalrusConfig } from "./options.ts";
import type { ChangeNotifier } from "./read/change-notifier.ts";
import type { LogReader } from "./read/log-reader.ts";
import type { SegmentFiles } from "./read/segment-files.ts";
import type { UnacceptedLoss } from "./recovery/unaccepted-loss.ts";
import type { LogState } from "./state/log-state.ts";
import type { TopicIndex } from "./state/topic-index.ts";
import type { ReadOptions, WalrusEntry, WalrusStatus } from "./types.ts";
import type { DirectoryDependencies } from "./write/atomic-file.ts";
import type { CommitQueue } from "./write/commit-queue.ts";
import type { DiskLimits } from "./write/disk-limits.ts";
import type { SegmentWriter } from "./write/segment-writer.ts";

/** The options and dependencies of a log, after defaults. */
export interface LogDependencies extends DirectoryDependencies {
  readonly config: WalrusConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly onSync: ((durationMs: number) => unknown) | undefined;
}

/** A locked and recovered log, as `openWalrus()` passes it on. */
export interface RecoveredLog extends LogDependencies {
  readonly lock: FileLock;
  readonly limits: DiskLimits;
  readonly state: LogState;
  /** The ID in the segment headers. */
  readonly logId: Uint8Array;
  readonly segments: SegmentWriter;
  readonly loss: UnacceptedLoss | null;
  readonly recovery: WalrusStatus["recovery"];
}

/** What all parts of an open log share. */
export interface LogContext extends RecoveredLog {
  readonly queue: CommitQueue;
  readonly files: SegmentFiles;
  readonly reader: LogReader;
  readonly changes: ChangeNotifier;
  readonly getLogState: () => WalrusStatus["state"];
  /** Whether `close()` has been called. */
  readonly isClosing: () => boolean;
  /** Throws if the log is closing or poisoned. */
  readonly checkOpen: () => void;
  readonly wakeWriter: () => void;
}

/** The topic that an iterator reads, as opposed to a later one with the same name. */
export interface BoundTopic {
  readonly name: string;
  /** As `Walrus.read`. */
  readonly read: (from: number, options: ReadOptions) => Promise<WalrusEntry[]>;
  readonly isDeleted: () => boolean;
  /** Returns undefined until the topic's first write, and from its deletion on. */
  readonly getIndex: () => TopicIndex | undefined;
}
