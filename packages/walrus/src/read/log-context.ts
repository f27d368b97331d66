import type { Logger } from "@octopii/interfaces";
import type { LogState } from "../state/log-state.js";
import type { TopicIndex } from "../state/topic-index.js";
import type { ReadOptions, WalrusEntry, WalrusStatus } from "../types.js";
import type { ChangeNotifier } from "./change-notifier.js";

/** What cursors and iterators know of their log. */
export interface LogContext {
  readonly state: LogState;
  readonly changes: ChangeNotifier;
  readonly logger: Logger | null;
  readonly getLogState: () => WalrusStatus["state"];
  /** Whether `close()` has been called. */
  readonly isClosing: () => boolean;
  /** Throws if the log is closing or poisoned. */
  readonly checkOpen: () => void;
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
