import {
  aSignal,
  boolean,
  getDefaults,
  integer,
  nullable,
  OptionValidator,
  oneOf,
  text,
} from "@octopii/common";
import type { OptionTable, Rules } from "@octopii/interfaces";
import { WalrusError } from "./errors.ts";
import { logIdBytes } from "./format/format.ts";
import type { AppendOptions, CursorOptions, ReadOptions, TailOptions } from "./types.ts";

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
   * The size at which a segment is sealed and the next one starts. 4 KiB to 1 GiB. Default 64 MiB,
   * or a quarter of `maxDiskBytes` if that is less.
   *
   * Each segment starts with a checkpoint of all topics and cursors. Keep that below a tenth of
   * this size, or little room remains for entries and a few live ones pin much disk space.
   */
  readonly segmentBytes?: number | undefined;
  /**
   * The largest payload of one entry. 1 B to 1 GiB. Default 64 MiB, or the most that fits in
   * `maxQueuedBytes` if that is less.
   */
  readonly maxRecordBytes?: number | undefined;
  /**
   * How many bytes of payloads and record headers may be queued for writing before calls are
   * rejected. At most 2 GiB. Default: the larger of 128 MiB + 64 KiB and `maxRecordBytes` + 64 MiB.
   *
   * After an append is rejected, so are the later ones to its topic until the next write completes.
   * Appends that are made at once therefore store a prefix of their entries.
   *
   * This also limits the size of a batch and, separately, the bytes waiting for space in a full
   * log. To free an old segment, the log rewrites its remaining entries to the newest one. That
   * uses additional memory: about 2 MiB, or 1 MiB plus one entry if that is more.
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
   * - `never`: only on `sync()`, when a segment is sealed, and on `close()`.
   *
   * With the last two, a power failure can lose the unsynced end of the log.
   */
  readonly sync?: "always" | "interval" | "never" | undefined;
  /** For `sync: "interval"`. 1 to 3,600,000. Default 200. */
  readonly syncIntervalMs?: number | undefined;
  /**
   * The disk space that the segments may use. At least 16 KiB, and four times `segmentBytes` if
   * that is set. Default: no limit, except with `retention: "consumed"` and a `whenFull` other than
   * `evict`. That limit follows the volume's free space, so that consumers can always drain the
   * log, and its segments take at most a sixteenth of that space.
   *
   * The log can exceed it by:
   * - the preallocated bytes;
   * - the index of the segment being sealed (8 bytes per entry, a third of a segment if entries are
   *   empty) and the checkpoint of the next;
   * - cursor and truncation records, which a full log still accepts so that consumers can progress:
   *   up to a segment or a sixteenth of the log, whichever is more;
   * - what is written while that excess is reclaimed, usually one or two segments.
   *
   * A short entry may still fit after a long one has failed. If another program fills the volume,
   * the log may not open until some space is free.
   */
  readonly maxDiskBytes?: number | undefined;
  /**
   * The behavior at `maxDiskBytes`. Default `reject`.
   *
   * - `reject`: appends fail with `OCTOPII_WALRUS_FULL` until truncation frees space.
   * - `wait`: appends wait for space in order, so writers keep pace with truncation or consumers.
   * - `evict`: the entries of the oldest segments are dropped from all topics, as by front
   *   truncation. The log may exceed the limit by a segment plus what is written meanwhile. If
   *   over half of the log is dead, that is reclaimed first, unless appends push the log more than
   *   a segment over the limit.
   */
  readonly whenFull?: "reject" | "wait" | "evict" | undefined;
  /**
   * The policy that drops old entries. `manual`: only `truncateFront()`. `consumed`: entries are
   * also dropped once all stored and open cursors of their topic have passed them; a topic without
   * cursors keeps everything. Default `manual`.
   */
  readonly retention?: "manual" | "consumed" | undefined;
  /**
   * How far the active segment is preallocated with zeros ahead of small synced writes. 0 disables
   * it. At most 64 MiB. Default 1 MiB.
   */
  readonly preallocateBytes?: number | undefined;
  /**
   * The data that opening verifies before it changes anything. `tail`: the last segment and the
   * metadata of the others, so that long logs open quickly; the rest is verified when read. `all`:
   * every byte. Default `tail`.
   */
  readonly verifyOnOpen?: "tail" | "all" | undefined;
  /**
   * Uses synchronous file I/O, which saves two thread hand-offs per fsync. Meant for dedicated
   * worker threads. Default false.
   */
  readonly blocking?: boolean | undefined;
  /**
   * Writes on a worker thread, so that appends do not wait for other users of libuv's thread pool,
   * and a new segment takes at most three turns of the event loop. It costs about 9 MiB and a copy
   * of each write. Reads are unaffected. Ignored with an injected file system and on Windows.
   * If the thread cannot start, the log warns and works without it.
   * Cannot be combined with `whenFull: "evict"`. Default false.
   */
  readonly thread?: boolean | undefined;
}

type Nullable = "expectedLogId" | "maxDiskBytes";

/** Validated options with the defaults applied. */
export type WalrusConfig = {
  readonly [Name in keyof WalrusOptions]-?:
    | Exclude<WalrusOptions[Name], undefined>
    | (Name extends Nullable ? null : never);
};

const logId = new RegExp(`^[0-9a-f]{${2 * logIdBytes}}$`);

/** The most that a record needs besides its payload, including a topic declaration. */
const recordOverheadBytes = 512;

export const minSegmentBytes: number = 4 * kib;

const table: OptionTable<WalrusConfig> = {
  directory: [undefined, text("a path")],
  expectedLogId: [null, nullable(text(`${2 * logIdBytes} lower-case hexadecimal digits`, logId))],
  // Large enough that sealing (three fsyncs) is rare, and small enough to reclaim space in useful
  // steps.
  segmentBytes: [64 * mib, integer(minSegmentBytes, gib)],
  // A larger record would delay all calls that share its fsync. Log a reference to a file instead.
  maxRecordBytes: [64 * mib, integer(1, gib)],
  // Holds two records of the largest size.
  maxQueuedBytes: [128 * mib + 64 * kib, integer(1 + recordOverheadBytes, 2 * gib)],
  // Far more than the Raft groups of one process. Costs half a megabyte per checkpoint if reached.
  maxTopics: [10_000, integer(1, 1_000_000)],
  // One per topic, or many on a few topics.
  maxCursors: [10_000, integer(1, 1_000_000)],
  // The only policy that never loses an acknowledged write in a power failure.
  sync: ["always", oneOf("always", "interval", "never")],
  // Long enough that the disk is idle most of the time.
  syncIntervalMs: [200, integer(1, 3_600_000)],
  maxDiskBytes: [null, nullable(integer(1))],
  // Never drops entries implicitly.
  whenFull: ["reject", oneOf("reject", "wait", "evict")],
  retention: ["manual", oneOf("manual", "consumed")],
  // Covers thousands of small fsyncs at a negligible cost in space.
  preallocateBytes: [mib, integer(0, 64 * mib)],
  // Reads are verified anyway, so opening a long log need not read all of it.
  verifyOnOpen: ["tail", oneOf("tail", "all")],
  blocking: [false, boolean],
  thread: [false, boolean],
};

/** The defaults of {@link WalrusOptions}. */
export const walrusDefaults: Omit<WalrusConfig, "directory"> = getDefaults(table);

/**
 * Applies the defaults and validates the options, as `openWalrus` does.
 * @throws {WalrusError} `OCTOPII_INVALID_ARGUMENT`, listing every invalid option.
 */
export function resolveWalrusOptions(options: WalrusOptions): WalrusConfig {
  const validator = new OptionValidator();
  const given = validator.resolve(table, options);
  const { maxDiskBytes } = given;
  const segmentBytes = options?.segmentBytes ?? getDefaultSegmentBytes(maxDiskBytes);
  const maxRecordBytes =
    options?.maxRecordBytes ??
    Math.min(walrusDefaults.maxRecordBytes, Number(given.maxQueuedBytes) - recordOverheadBytes);
  const maxQueuedBytes =
    options?.maxQueuedBytes ??
    Math.max(walrusDefaults.maxQueuedBytes, maxRecordBytes + walrusDefaults.maxRecordBytes);
  if (maxQueuedBytes < maxRecordBytes + recordOverheadBytes)
    validator.add(
      "maxQueuedBytes",
      `must be at least maxRecordBytes + ${recordOverheadBytes} to hold the largest record`,
    );
  if (maxDiskBytes !== null && maxDiskBytes < 4 * segmentBytes)
    validator.add("maxDiskBytes", `must be at least ${4 * segmentBytes} (four segments)`);
  // Eviction never delays appends, and removes files in the pool. A thread would outpace it.
  if (given.thread && given.whenFull === "evict")
    validator.add(
      "thread",
      'must be false with whenFull: "evict", or the log could outgrow its limit',
    );
  validator.throwIfInvalid("log", createOptionsError);
  return { ...given, segmentBytes, maxRecordBytes, maxQueuedBytes };
}

function getDefaultSegmentBytes(maxDiskBytes: number | null): number {
  if (typeof maxDiskBytes !== "number") return walrusDefaults.segmentBytes;
  const quarter = Math.floor(maxDiskBytes / 4);
  return Math.max(minSegmentBytes, Math.min(walrusDefaults.segmentBytes, quarter));
}

function createOptionsError(message: string, details: Record<string, unknown>): WalrusError {
  return new WalrusError("OCTOPII_INVALID_ARGUMENT", message, { details });
}

// The options of each call.
export const appendRules: Rules<AppendOptions> = { sync: boolean, signal: aSignal };
export const readRules: Rules<ReadOptions> = { maxEntries: integer(1), maxBytes: integer(1) };
export const tailRules: Rules<TailOptions> = { ...readRules, signal: aSignal };
export const cursorRules: Rules<CursorOptions> = {
  mode: oneOf("at-most-once", "at-least-once"),
};
