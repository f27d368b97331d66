import { orAborted } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { SnapshotWriter } from "../../interfaces.ts";
import type { Heartbeat, InstallSnapshot, SnapshotResumeOffset } from "../../messages.ts";
import type { TraceEvent } from "../../trace.ts";
import type { Term } from "../../types.ts";
import { untilAborted } from "../async-iterables.ts";
import { snapshotFailed } from "../call-errors.ts";
import { PrefixHash } from "./prefix.ts";
import type { SnapshotContext } from "./snapshot-context.ts";

/** A partially received snapshot. */
interface PartialSnapshot {
  readonly writer: SnapshotWriter;
  readonly hash: PrefixHash;
}

/**
 * Stores incoming snapshots, one at a time. An interrupted snapshot is kept while its sender's
 * heartbeats arrive, and the sender is sent the resume offset. Otherwise a link that fails more
 * often than a transfer takes could never deliver one.
 */
export class SnapshotReceiver {
  readonly #context: SnapshotContext;
  #receiving: {
    readonly term: Term;
    readonly cancellation: AbortController;
    /**
     * Resolves when the transfer has ended, even if it failed. It needs no timer of its own,
     * because the transfer's watchdog ends one that hangs.
     */
    readonly waitWithTimeout: Promise<unknown>;
  } | null = null;
  #kept: (PartialSnapshot & { readonly report: SnapshotResumeOffset; timer: Timer }) | null = null;

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  /**
   * Resolves when the snapshot is on stable storage. A snapshot from a newer leader aborts the
   * current one.
   */
  async receive(message: InstallSnapshot, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const before = this.#receiving;
    if (before !== null && before.term < message.term) {
      before.cancellation.abort(snapshotFailed("a newer leader is sending another snapshot"));
      await before.waitWithTimeout;
    }
    if (this.#context.stopping.aborted || this.#receiving !== null)
      throw snapshotFailed("this node is stopping or already receiving a snapshot");
    const cancellation = new AbortController();
    const received = this.#context.track(this.#receive(message, chunks, cancellation.signal));
    this.#receiving = {
      term: message.term,
      cancellation,
      waitWithTimeout: received.catch(() => undefined),
    };
    try {
      await received;
    } finally {
      this.#receiving = null;
    }
  }

  /**
   * Returns the resume offset for the sender of a heartbeat, or null. The heartbeat's response
   * makes the leader send the snapshot again. Send the offset before it, or that transfer starts
   * from the first byte.
   */
  getResumeOffset({ from, term }: Heartbeat): SnapshotResumeOffset | null {
    const kept = this.#kept;
    if (kept === null || kept.report.to !== from || kept.report.term !== term) return null;
    kept.timer.cancel();
    kept.timer = this.#discardLater();
    return kept.report;
  }

  /** Discards the partial snapshot when the term changes or this node has caught up without it. */
  observe(event: TraceEvent): void {
    if (this.#kept === null) return;
    const { term, index } = this.#kept.report;
    if (
      (event.type === "role" && event.term > term) ||
      (event.type === "commit" && event.index >= index)
    )
      this.discard();
  }

  /** Discards the partial snapshot. */
  discard(): void {
    void this.#discard();
  }

  #discardLater(): Timer {
    return this.#context.dependencies.scheduler.setTimer(
      this.#context.config.snapshotResumeMs,
      () => this.discard(),
    );
  }

  async #discard(): Promise<void> {
    const kept = this.#takeKept();
    if (kept !== null)
      await this.#context.track(this.#context.waitWithTimeout(kept.writer.abort()));
  }

  #takeKept(): PartialSnapshot | null {
    const kept = this.#kept;
    this.#kept = null;
    kept?.timer.cancel();
    return kept;
  }

  async #receive(
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    cancellation: AbortSignal,
  ): Promise<void> {
    const watchdog = this.#context.watchdog();
    try {
      const partial = await this.#begin(message, watchdog.signal);
      await this.#fill(
        message,
        partial,
        untilAborted(watchdog.watch(chunks), cancellation),
        watchdog.signal,
      );
    } finally {
      watchdog.end();
    }
  }

  async #begin(
    { snapshot, term, omitted }: InstallSnapshot,
    signal: AbortSignal,
  ): Promise<PartialSnapshot> {
    if (omitted === undefined) {
      await this.#discard();
      return { writer: await this.#context.create(snapshot, signal), hash: new PrefixHash() };
    }
    const kept = this.#kept;
    if (
      kept?.report.term !== term ||
      kept.report.index !== snapshot.index ||
      !kept.hash.matches(omitted)
    ) {
      throw snapshotFailed("cannot resume, because this node does not have the omitted prefix");
    }
    this.#takeKept();
    return kept;
  }

  async #fill(
    message: InstallSnapshot,
    { writer, hash }: PartialSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    // Distinguishes a failure of the storage from one of the network. After a storage error the
    // written data is unknown, so only a transfer that failed between writes can be resumed.
    let isStoring = false;
    try {
      for await (const chunk of chunks) {
        this.#context.stopping.throwIfAborted();
        isStoring = true;
        hash.add(chunk);
        await orAborted(writer.write(chunk), signal);
        isStoring = false;
      }
      isStoring = true;
      await orAborted(writer.commit(), signal);
    } finally {
      const isWorthKeeping = !isStoring && hash.bytes > 0 && !this.#context.stopping.aborted;
      if (isWorthKeeping) this.#keep(message, { writer, hash });
      else await this.#context.waitWithTimeout(writer.abort());
    }
  }

  #keep(
    { group, from, to, term, snapshot: { index } }: InstallSnapshot,
    partial: PartialSnapshot,
  ): void {
    const timer = this.#discardLater();
    this.#kept = {
      ...partial,
      timer,
      report: {
        type: "SnapshotResumeOffset",
        group,
        from: to,
        to: from,
        term,
        index,
        prefix: partial.hash.prefix,
      },
    };
  }
}
