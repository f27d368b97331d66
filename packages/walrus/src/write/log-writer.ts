import type { Clock, Logger, Scheduler } from "@octopii/interfaces";
import { ioError, WalrusError } from "../errors.js";
import { FrameKind } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import type { EntryTable } from "../state/entry-table.js";
import type { LogState } from "../state/log-state.js";
import type { ActiveSegment } from "./active-segment.js";
import type { CommitQueue } from "./commit-queue.js";
import type { FinishedFrame } from "./frame-builder.js";
import type { Group } from "./group.js";
import type { SegmentWriter } from "./segment-writer.js";
import type { SyncPolicy } from "./sync-policy.js";

const settled: Promise<void> = Promise.resolve();

/** What is at least this long has a write of its own, even where more could be waited for. */
const splitBytes = 128 * 1024;
/** Checksums are made ahead for so much at a time: for less, each beginning would cost more than it saves. */
const sealAheadBytes = 32 * 1024;
/**
 * Where writes block the thread, their callers may go on for ever without a turn of the event loop, and nobody would hear of timers, messages and
 * signals. So often, in milliseconds, a write waits for one: that costs next to nothing.
 */
const turnMs = 5;

/** What the writer works with. */
export interface LogWriterParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger | null;
  readonly directory: string;
  readonly segmentBytes: number;
  /** Whether the thread goes on while something is written. */
  readonly overlaps: boolean;
  readonly hasher: Hasher;
  readonly state: LogState;
  readonly queue: CommitQueue;
  readonly segments: SegmentWriter;
  readonly policy: SyncPolicy;
  /** Called with the tables of each segment that was sealed. */
  readonly onSealed: (tables: readonly EntryTable[]) => void;
  /** Called when a group is written and its callers are settled, and when the log is poisoned. */
  readonly onSettled: () => void;
}

/** Carries groups from the queue to the disk, one write at a time. */
export class LogWriter {
  readonly #parts: LogWriterParts;
  #active: ActiveSegment;
  #scheduled = false;
  /** When the last turn came that was waited for. */
  #turnedAt = 0;
  #writing = false;
  /** The length of the frame that is being written. */
  #writingBytes = 0;
  /** What the last write was: its length, and how many calls waited for it. */
  #lastBytes = 0;
  #lastWaiting = 0;
  #failure: WalrusError | null = null;
  #syncs = 0;
  #recordsWritten = 0;

  constructor(parts: LogWriterParts, active: ActiveSegment) {
    this.#parts = parts;
    this.#active = active;
  }

  get active(): ActiveSegment {
    return this.#active;
  }

  /** Why the log is poisoned; null while it is not. */
  get failure(): WalrusError | null {
    return this.#failure;
  }

  get syncs(): number {
    return this.#syncs;
  }

  get recordsWritten(): number {
    return this.#recordsWritten;
  }

  /**
   * Something was put into the queue. It is written once everything of this turn has been gathered; at once if it is a lot; and as soon as
   * everybody is back whom the last write set free, since more are then hardly to come.
   */
  kick(): void {
    const { next } = this.#parts.queue;
    if (next === undefined) return;
    if (this.#writing) this.#sealAhead(next);
    else if (this.#isTurnDue()) this.#startLater();
    else if (this.#isWorthASync(next)) this.#start();
    else if (next.waiting === this.#lastWaiting && this.#needsDisk(next))
      void settled.then(this.#onSoon);
    else this.#startLater();
  }

  /** What does not would be done without a turn of the event loop, and a loop of syncs would keep everybody else from running. */
  #needsDisk({ frame }: Group): boolean {
    return frame.count > 0 || this.#active.unsyncedBytes > 0;
  }

  #isTurnDue(): boolean {
    const { overlaps, clock } = this.#parts;
    return !overlaps && clock.now() - this.#turnedAt >= turnMs;
  }

  #startLater(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#parts.scheduler.nextTurn(this.#onTurn);
  }

  readonly #onTurn = (): void => {
    this.#scheduled = false;
    if (!this.#parts.overlaps) this.#turnedAt = this.#parts.clock.now();
    this.#start();
  };

  #start(): void {
    if (this.#writing) return;
    const group = this.#parts.queue.take();
    if (group !== undefined) void this.#write(group);
  }

  /** After what the caller of this turn still has to say. */
  readonly #onSoon = (): void => this.#start();

  /**
   * Whether it pays to write what has been gathered by itself, so that the disk and the makers of what comes next work side by side: it is
   * long enough for its own time on disk not to matter, and no small rest of what was written last.
   */
  #isWorthASync(group: Group): boolean {
    return group.frame.byteLength >= Math.max(splitBytes, this.#lastBytes / 2);
  }

  /** Works on the checksums of the next frame while the disk is busy with the one before it. */
  #sealAhead({ frame }: Group): void {
    if (frame.unsealedBytes < sealAheadBytes) return;
    const { hasher, segmentBytes } = this.#parts;
    const position = this.#active.end + this.#writingBytes;
    if (position + frame.byteLength > segmentBytes) return;
    try {
      frame.sealAhead(this.#active.seed, position, hasher);
    } catch {
      // A payload was changed. Whoever made it hears of that when its own frame is finished.
    }
  }

  /** Writes one group and settles its callers; never rejects. */
  async #write(group: Group): Promise<void> {
    const { queue, policy, overlaps, onSettled } = this.#parts;
    const count = group.frame.count;
    this.#writing = true;
    const error =
      this.#failure ??
      (count === 0 && !group.beginsSegment ? await this.#sync(group) : await this.#commit(group));
    this.#writing = false;
    this.#writingBytes = 0;
    if (error !== null) {
      this.poison(error);
      group.reject(error);
      queue.done(group);
      this.#rejectQueued();
      return;
    }
    this.#recordsWritten += count;
    policy.wrote(this.#active.unsyncedBytes);
    this.#lastBytes = group.frame.byteLength;
    this.#lastWaiting = group.waiting;
    const { next } = queue;
    if (next !== undefined && overlaps && this.#isWorthASync(next)) this.#start();
    group.resolve();
    queue.done(group);
    onSettled();
    if (!queue.isEmpty) this.kick();
  }

  async #sync(group: Group): Promise<WalrusError | null> {
    if (!group.durable || this.#active.unsyncedBytes === 0) return null;
    try {
      await this.#active.sync();
    } catch (error) {
      return ioError("sync", this.#active.path, error, "unknown");
    }
    this.#syncs++;
    return null;
  }

  /** Writes the group's frame, and makes it durable if it is to be; gives the error if that fails. */
  async #commit(group: Group): Promise<WalrusError | null> {
    const { hasher, segmentBytes, state, policy } = this.#parts;
    try {
      if (
        this.#active.used &&
        (group.beginsSegment || this.#active.end + group.frame.byteLength > segmentBytes)
      )
        await this.#roll();
    } catch (error) {
      return ioError("begin a new segment in", this.#parts.directory, error, "failed");
    }
    // The sync behind a removal may have failed beside that.
    if (this.#failure !== null || group.frame.count === 0) return this.#failure;
    const active = this.#active;
    let frame: FinishedFrame;
    try {
      frame = group.frame.finish(FrameKind.commit, active.place, hasher);
    } catch (error) {
      return lostPayload(active.path, error, "failed");
    }
    const durable = group.durable || policy.isDue(active.unsyncedBytes + frame.byteLength);
    this.#writingBytes = frame.byteLength;
    try {
      await active.write(frame.buffers, frame.byteLength, frame.checksum, durable);
    } catch (error) {
      return ioError("write to", active.path, error, "unknown");
    }
    try {
      // One that was transferred while it was written is missing in the file, and what stands behind it is out of place.
      group.frame.checkPayloads();
    } catch (error) {
      return lostPayload(active.path, error, "unknown");
    }
    if (durable) this.#syncs++;
    state.segments.lengthen(frame.byteLength);
    const misfit = state.applyCommit(group.frame.records, active.number);
    return misfit === null ? null : brokenInvariant(active.path, misfit.problem);
  }

  async #roll(): Promise<void> {
    const { segments, state, logger, onSealed } = this.#parts;
    const full = this.#active;
    const { checksum, tables } = await segments.seal(full, state);
    this.#active = await segments.create(full.number + 1, checksum, state);
    onSealed(tables);
    logger?.debug(
      { segment: this.#active.number, sealedBytes: full.end },
      "walrus began a new segment",
    );
  }

  /** A failed write or sync is final: nothing that was not acknowledged yet ever will be, and nothing more is taken. */
  poison(error: WalrusError): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    const { logger, directory, policy, onSettled } = this.#parts;
    policy.stop();
    logger?.error({ error, directory }, "walrus is poisoned: a write or sync failed");
    if (!this.#writing) this.#rejectQueued();
    onSettled();
  }

  /** Rejects all that was never written. */
  #rejectQueued(): void {
    const { queue, directory } = this.#parts;
    const error = ioError(
      "write, after an earlier failure, to",
      directory,
      this.#failure?.cause ?? this.#failure,
      "failed",
    );
    for (let group = queue.take(); group !== undefined; group = queue.take()) {
      group.reject(error);
      queue.done(group);
    }
  }
}

/** A long payload is written from where it lies. Whoever changed it took its entry away after others had got theirs behind it. */
function lostPayload(file: string, cause: unknown, outcome: "failed" | "unknown"): WalrusError {
  const why = cause instanceof Error ? cause.message : String(cause);
  const what =
    outcome === "failed"
      ? "Nothing of this write is on disk"
      : "What of this write is on disk shows when the log is opened again";
  const message = `${what}: a payload was changed or transferred meanwhile (${why}). Leave payloads alone until their call has settled; open the log again.`;
  return new WalrusError("OCTOPII_WALRUS_IO_FAILED", message, {
    outcome,
    cause,
    details: { path: file },
  });
}

/** The state refused what the admission had let through. It is on disk already, so nobody can tell what it is worth. */
function brokenInvariant(file: string, problem: string): WalrusError {
  const message = `The log took what does not fit: ${problem}. This is a bug in @octopii/walrus; report it, and open the log again.`;
  return new WalrusError("OCTOPII_WALRUS_CORRUPT", message, {
    outcome: "unknown",
    details: { file, problem },
  });
}
