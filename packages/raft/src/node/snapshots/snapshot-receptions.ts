import type { Timer } from "@octopii/interfaces";
import type { Heartbeat, InstallSnapshot, SnapshotResumeOffset } from "../../messages.js";
import type { SnapshotWriter } from "../../ports.js";
import type { TraceEvent } from "../../trace.js";
import type { Term } from "../../types.js";
import { orAborted, untilAborted } from "../or-aborted.js";
import { snapshotFailed } from "../refusals.js";
import { PrefixHash } from "./prefix.js";
import type { SnapshotWork } from "./snapshot-work.js";

/** A snapshot as far as it has come. */
interface Unfinished {
  readonly writer: SnapshotWriter;
  readonly hash: PrefixHash;
}

/**
 * Stores the snapshots that come in, one at a time. One that breaks off is kept while its sender is heard, who is told how far it came:
 * otherwise a link that breaks more often than a snapshot takes would never bring one.
 */
export class SnapshotReceptions {
  readonly #work: SnapshotWork;
  #receiving: {
    readonly term: Term;
    readonly given: AbortController;
    readonly ended: Promise<unknown>;
  } | null = null;
  #kept: (Unfinished & { readonly report: SnapshotResumeOffset; timer: Timer }) | null = null;

  constructor(work: SnapshotWork) {
    this.#work = work;
  }

  /** Resolves when it is safe. That of a later leader takes the place of one that is on its way. */
  async receive(message: InstallSnapshot, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const before = this.#receiving;
    if (before !== null && before.term < message.term) {
      before.given.abort(snapshotFailed("a later leader sends another one"));
      await before.ended;
    }
    if (this.#work.stopping.aborted || this.#receiving !== null)
      throw snapshotFailed("this node takes another one just now");
    const given = new AbortController();
    const received = this.#work.track(this.#receive(message, chunks, given.signal));
    this.#receiving = { term: message.term, given, ended: received.catch(() => undefined) };
    try {
      await received;
    } finally {
      this.#receiving = null;
    }
  }

  /** What goes ahead of the answer to a heartbeat, which has the leader send its snapshot again; null for nothing. */
  reportFor({ from, term }: Heartbeat): SnapshotResumeOffset | null {
    const kept = this.#kept;
    if (kept === null || kept.report.to !== from || kept.report.term !== term) return null;
    kept.timer.cancel();
    kept.timer = this.#discardLater();
    return kept.report;
  }

  /** Another leader has snapshots of its own; and whoever has caught up otherwise needs none. */
  observe(event: TraceEvent): void {
    if (this.#kept === null) return;
    const { term, index } = this.#kept.report;
    if (
      (event.type === "role" && event.term > term) ||
      (event.type === "commit" && event.index >= index)
    )
      this.discard();
  }

  /** Throws away what was kept. */
  discard(): void {
    void this.#discard();
  }

  #discardLater(): Timer {
    return this.#work.ports.scheduler.setTimer(this.#work.config.snapshotResumeMs, () =>
      this.discard(),
    );
  }

  async #discard(): Promise<void> {
    const kept = this.#takeKept();
    if (kept !== null) await this.#work.track(this.#work.ended(kept.writer.abort()));
  }

  #takeKept(): Unfinished | null {
    const kept = this.#kept;
    this.#kept = null;
    kept?.timer.cancel();
    return kept;
  }

  async #receive(
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    given: AbortSignal,
  ): Promise<void> {
    const watchdog = this.#work.watchdog();
    try {
      const unfinished = await this.#begin(message, watchdog.signal);
      await this.#fill(
        message,
        unfinished,
        untilAborted(watchdog.watch(chunks), given),
        watchdog.signal,
      );
    } finally {
      watchdog.end();
    }
  }

  async #begin(
    { snapshot, term, omitted }: InstallSnapshot,
    signal: AbortSignal,
  ): Promise<Unfinished> {
    if (omitted === undefined) {
      await this.#discard();
      return { writer: await this.#work.create(snapshot, signal), hash: new PrefixHash() };
    }
    const kept = this.#kept;
    if (
      kept?.report.term !== term ||
      kept.report.index !== snapshot.index ||
      !kept.hash.matches(omitted)
    ) {
      throw snapshotFailed("this node has not kept the beginning that was left out");
    }
    this.#takeKept();
    return kept;
  }

  async #fill(
    message: InstallSnapshot,
    { writer, hash }: Unfinished,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    // Where storage failed, nobody knows what it holds.
    let isStoring = false;
    try {
      for await (const chunk of chunks) {
        this.#work.stopping.throwIfAborted();
        isStoring = true;
        hash.add(chunk);
        await orAborted(writer.write(chunk), signal);
        isStoring = false;
      }
      isStoring = true;
      await orAborted(writer.commit(), signal);
    } finally {
      const isWorthKeeping =
        !isStoring &&
        hash.bytes > 0 &&
        this.#work.config.snapshotResumeMs > 0 &&
        !this.#work.stopping.aborted;
      if (isWorthKeeping) this.#keep(message, { writer, hash });
      else await this.#work.ended(writer.abort());
    }
  }

  #keep(
    { group, from, to, term, snapshot: { index } }: InstallSnapshot,
    unfinished: Unfinished,
  ): void {
    const timer = this.#discardLater();
    this.#kept = {
      ...unfinished,
      timer,
      report: {
        type: "SnapshotResumeOffset",
        group,
        from: to,
        to: from,
        term,
        index,
        prefix: unfinished.hash.prefix,
      },
    };
  }
}
