import {
  aFunction,
  between,
  boolean,
  checkDependencies,
  integer,
  nullable,
  OptionValidator,
  oneOf,
  type Rules,
  rule,
  text,
  withDefaults,
} from "@octopii/common";
import { WalrusError } from "./errors.js";
import { logIdBytes } from "./format/format.js";
import type { WalrusDependencies } from "./types.js";

const kib = 1024;
const mib = 1024 * kib;
const gib = 1024 * mib;

/** Options of {@link openWalrus}. `undefined` selects the default. */
export interface WalrusOptions {
  /** The directory of the log, created if missing. Each log needs its own. */
  readonly directory: string;
  /**
   * The `status().logId` of the log to open. If the directory holds no log, another log, or this
   * log after a repair that lost data, opening fails without changing anything. Default: open any
   * log, or create one.
   */
  readonly expectedLogId?: string | undefined;
  /**
   * The size at which a segment is sealed and the next one starts. 4 KiB to 1 GiB. Default 64 MiB.
   *
   * Each segment starts with a checkpoint of all topics and cursors. Keep that below a tenth of
   * this size, or little room remains for entries and a few live ones pin much disk space.
   */
  readonly segmentBytes?: number | undefined;
  /** The largest payload of one entry. 1 B to 1 GiB. Default 64 MiB. */
  readonly maxRecordBytes?: number | undefined;
  /**
   * How many bytes of payloads and record headers may be queued for writing before calls are
   * rejected. At most 2 GiB. Default: the larger of 128 MiB + 64 KiB and `maxRecordBytes` + 64 MiB.
   *
   * This also limits the size of a batch and, separately, the bytes waiting for space in a full
   * log. Rewrites use additional memory: about 2 MiB, or 1 MiB plus one entry if that is more.
   */
  readonly maxQueuedBytes?: number | undefined;
  /**
   * The maximum number of topics. Each adds about 60 bytes to every segment's checkpoint. At most
   * 1,000,000. Default 10,000.
   */
  readonly maxTopics?: number | undefined;
  /**
   * The maximum number of cursors over all topics. Each adds about 60 bytes to every segment's
   * checkpoint. At most 1,000,000. Default 10,000.
   */
  readonly maxCursors?: number | undefined;
  /**
   * When writes are fsynced, unless a call overrides it. Default `always`.
   *
   * - `always`: before the call resolves, so an acknowledged write is durable.
   * - `interval`: `syncIntervalMs` after the first unsynced write.
   * - `bytes`: once `syncBytes` are unsynced.
   * - `never`: only on `sync()`, when a segment is sealed, and on `close()`.
   *
   * With the last three, a power failure can lose the unsynced end of the log.
   */
  readonly sync?: "always" | "interval" | "bytes" | "never" | undefined;
  /** For `sync: "interval"`. 1 to 3,600,000. Default 200. */
  readonly syncIntervalMs?: number | undefined;
  /** For `sync: "bytes"`. 1 B to 1 GiB. Default 1 MiB. */
  readonly syncBytes?: number | undefined;
  /**
   * The disk space that the segments may use. At least four segments. Default: no limit.
   *
   * The log can exceed it by:
   * - the preallocated bytes;
   * - the index of the segment being sealed (8 bytes per entry, a third of a segment if entries are
   *   empty) and the checkpoint of the next;
   * - cursor and truncation records, which a full log still accepts so that consumers can progress:
   *   up to a segment or a sixteenth of the log, whichever is more;
   * - what is written while that excess is reclaimed, usually one or two segments.
   */
  readonly maxDiskBytes?: number | undefined;
  /**
   * What happens at `maxDiskBytes`. Default `reject`.
   *
   * - `reject`: appends fail with `OCTOPII_WALRUS_FULL` until truncation frees space.
   * - `wait`: appends wait for space in order, so writers keep pace with truncation or consumers.
   * - `evict`: the entries of the oldest segments are dropped from all topics, as by front
   *   truncation. The log may exceed the limit by a segment plus what is written meanwhile. Dead
   *   data above `rewriteAtDeadRatio` is reclaimed first, unless appends push the log more than a
   *   segment over the limit.
   */
  readonly whenFull?: "reject" | "wait" | "evict" | undefined;
  /**
   * What drops old entries. `manual`: only `truncateFront()`. `consumed`: entries are also dropped
   * once all stored and open cursors of their topic have passed them; a topic without cursors keeps
   * everything. Default `manual`.
   */
  readonly retention?: "manual" | "consumed" | undefined;
  /**
   * The fraction of dead bytes at which the live entries of the oldest segment are rewritten to the
   * end of the log, provided more than two segments' worth is dead. 0.1 to 0.9. Default 0.5, which
   * keeps the log within about twice its live size and rewrites an entry about once.
   *
   * While an append lacks space at `maxDiskBytes`, less is enough if it unblocks the append:
   * - one segment's worth of truncated entries;
   * - one segment's worth of any dead bytes, if that is also an eighth of the log (always true for
   *   up to eight segments);
   * - the oldest segment alone, if at most an eighth of it is live.
   *
   * Below that, the append waits for truncation or is rejected, because small gaps between live
   * entries do not justify rewriting a long log. Entries dropped before their segment was sealed
   * count as truncated until the log is closed, and as other dead bytes afterwards.
   */
  readonly rewriteAtDeadRatio?: number | undefined;
  /**
   * How far the active segment is preallocated with zeros ahead of small synced writes. 0 disables
   * it. At most 64 MiB. Default 1 MiB.
   */
  readonly preallocateBytes?: number | undefined;
  /**
   * Memory for caching the indexes of sealed segments, at 8 bytes per entry. At least 1 MiB.
   * Default 64 MiB.
   */
  readonly indexCacheBytes?: number | undefined;
  /**
   * What opening verifies before it changes anything. `tail`: the last segment and the metadata of
   * the others, so that long logs open quickly; the rest is verified when read. `all`: every byte.
   * Default `tail`.
   */
  readonly verifyOnOpen?: "tail" | "all" | undefined;
  /**
   * Uses synchronous file I/O, which saves two thread hand-offs per fsync. Meant for dedicated
   * worker threads. Default false.
   */
  readonly blocking?: boolean | undefined;
}

/**
 * Validated options with the defaults applied.
 * @internal
 */
export interface WalrusConfig {
  readonly directory: string;
  /** Null accepts any log, or creates one. */
  readonly expectedLogId: string | null;
  readonly segmentBytes: number;
  readonly maxRecordBytes: number;
  readonly maxQueuedBytes: number;
  readonly maxTopics: number;
  readonly maxCursors: number;
  readonly sync: "always" | "interval" | "bytes" | "never";
  readonly syncIntervalMs: number;
  readonly syncBytes: number;
  /** Null: no limit. */
  readonly maxDiskBytes: number | null;
  readonly whenFull: "reject" | "wait" | "evict";
  readonly retention: "manual" | "consumed";
  readonly rewriteAtDeadRatio: number;
  readonly preallocateBytes: number;
  readonly indexCacheBytes: number;
  readonly verifyOnOpen: "tail" | "all";
  readonly blocking: boolean;
}

/**
 * The default options.
 * @internal
 */
export const walrusDefaults: Readonly<Omit<WalrusConfig, "directory" | "expectedLogId">> = {
  /**
   * Large enough that sealing (three fsyncs) is rare, and small enough to reclaim space in useful
   * steps.
   */
  segmentBytes: 64 * mib,
  /**
   * A larger record would delay all calls that share its fsync. Log a reference to a file instead.
   */
  maxRecordBytes: 64 * mib,
  /** Holds two records of the largest size. */
  maxQueuedBytes: 128 * mib + 64 * kib,
  /**
   * Far more than the Raft groups of one process. Costs half a megabyte per checkpoint if reached.
   */
  maxTopics: 10_000,
  /** One per topic, or many on a few topics. */
  maxCursors: 10_000,
  /** The only policy that never loses an acknowledged write in a power failure. */
  sync: "always",
  /** Long enough that the disk is idle most of the time. */
  syncIntervalMs: 200,
  /** Syncing this much takes barely longer than syncing nothing. */
  syncBytes: mib,
  maxDiskBytes: null,
  /** Never drops entries implicitly. */
  whenFull: "reject",
  retention: "manual",
  /** At most doubles disk usage, and writes each live entry about twice. */
  rewriteAtDeadRatio: 0.5,
  /** Covers thousands of small fsyncs at a negligible cost in space. */
  preallocateBytes: mib,
  /** Eight million entries. */
  indexCacheBytes: 64 * mib,
  /** Reads are verified anyway, so opening a long log need not read all of it. */
  verifyOnOpen: "tail",
  blocking: false,
};

const logId = new RegExp(`^[0-9a-f]{${2 * logIdBytes}}$`);

/** The most that a record needs besides its payload, including a topic declaration. */
const recordOverheadBytes = 512;

const rules: Omit<Rules<WalrusConfig>, "maxDiskBytes"> = {
  directory: text("a path"),
  expectedLogId: nullable(text(`${2 * logIdBytes} lower-case hexadecimal digits`, logId)),
  segmentBytes: integer(4 * kib, gib),
  maxRecordBytes: integer(1, gib),
  maxQueuedBytes: integer(1 + recordOverheadBytes, 2 * gib),
  maxTopics: integer(1, 1_000_000),
  maxCursors: integer(1, 1_000_000),
  syncIntervalMs: integer(1, 3_600_000),
  syncBytes: integer(1, gib),
  preallocateBytes: integer(0, 64 * mib),
  indexCacheBytes: integer(mib, 16 * gib),
  sync: oneOf("always", "interval", "bytes", "never"),
  whenFull: oneOf("reject", "wait", "evict"),
  retention: oneOf("manual", "consumed"),
  verifyOnOpen: oneOf("tail", "all"),
  blocking: boolean,
  rewriteAtDeadRatio: between(0.1, 0.9),
};

/**
 * Applies the defaults and validates the options.
 * @throws {WalrusError} `OCTOPII_WALRUS_INVALID_OPTIONS`, listing every invalid option.
 * @internal
 */
export function resolveWalrusOptions(options: WalrusOptions): WalrusConfig {
  if (typeof options !== "object" || options === null) {
    const example = JSON.stringify(typeof options === "string" ? options : "data/log");
    new OptionValidator()
      .add("options", `must be an object, such as { directory: ${example} }`)
      .throwIfInvalid("log", createOptionsError);
  }
  const maxRecordBytes = options.maxRecordBytes ?? walrusDefaults.maxRecordBytes;
  const defaults: WalrusConfig = {
    directory: options.directory,
    expectedLogId: null,
    ...walrusDefaults,
    maxQueuedBytes: Math.max(
      walrusDefaults.maxQueuedBytes,
      maxRecordBytes + walrusDefaults.maxRecordBytes,
    ),
  };
  const config = withDefaults(defaults, options, { nullIsDefault: true });
  const validator = new OptionValidator().rejectUnknown(options, config).check(config, rules);
  if (config.maxQueuedBytes < maxRecordBytes + recordOverheadBytes)
    validator.add(
      "maxQueuedBytes",
      `must be at least maxRecordBytes + ${recordOverheadBytes} to hold the largest record`,
    );
  const { expected, accepts } = integer(4 * config.segmentBytes);
  validator.check(config, { maxDiskBytes: nullable(rule(`${expected} (four segments)`, accepts)) });
  validator.throwIfInvalid("log", createOptionsError);
  return config;
}

const dependencyNames: Record<keyof WalrusDependencies, true> = {
  fileSystem: true,
  logger: true,
  clock: true,
  scheduler: true,
  random: true,
  onSync: true,
};

/** Rejects unknown keys, such as an option that was passed in the wrong argument. */
export function validateDependencies(dependencies: WalrusDependencies): void {
  new OptionValidator()
    .rejectUnknown(dependencies, dependencyNames, "dependencies.")
    .throwIfInvalid("log", createOptionsError);
  checkDependencies("openWalrus()", dependencies, { onSync: aFunction });
}

function createOptionsError(message: string, details: Record<string, unknown>): WalrusError {
  return new WalrusError("OCTOPII_WALRUS_INVALID_OPTIONS", message, { details });
}
