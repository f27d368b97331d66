import { aString, checkArgument, checkOptions, describeCause, withMethods } from "@octopii/common";
import type { Walrus } from "@octopii/walrus";
import { captureInitialState } from "../../replication/capture-initial-state.js";
import { restoreMachine } from "../../replication/restore-machine.js";
import { ChunkReader } from "../../storage/snapshots/chunk-reader.js";
import { concatChunks } from "../../storage/snapshots/concat-chunks.js";
import { configurationError } from "../../types/errors.js";
import type { Restorable } from "../../types/state-machine.js";
import { type ApplyContext, isRejection, type StateMachine } from "../../types/state-machine.js";
import { decodeRecord, encodeRecord } from "./journal-record.js";
import { JournalWriter } from "./journal-writer.js";

/** Options of {@link walBacked}. */
export interface WalBackedOptions {
  /** The WAL topic that holds the journal. Default: `state-machine`. */
  readonly topic?: string;
}

/** A state machine with its own journal. Created by {@link walBacked}. */
export interface WalBacked extends StateMachine {
  /** The Raft index of the last entry included in the state. */
  readonly appliedIndex: number;
  /**
   * Resolves when every applied command has been appended to the journal, with the durability that
   * the WAL is configured for.
   * @throws the error of a failed append.
   */
  sync(): Promise<void>;
}

const headBytes = 9;
/** Snapshot chunks are split into records of at most this size, because WAL records are limited. */
const maxRecordBytes = 1024 * 1024;
const snapshotVersion = 1;
const twoTo32 = 2 ** 32;

/**
 * Wraps a state machine so that it writes applied commands to its own journal and restores itself
 * from it. The state can then be read before the node has started.
 *
 * When the node starts, Raft restores its snapshot and replays its log, as on every replica. Each
 * journal record carries its Raft index, so no command is journaled twice. Queries and rejected
 * commands are not journaled. When Raft compacts its log, the journal is compacted to a snapshot
 * and the commands after it.
 *
 * Commands do not wait for their journal record, because Raft's log has anything a crash loses.
 * Applying pauses only while the WAL's queue is full. If the WAL fails, the next command throws and
 * the replica halts.
 *
 * A journaled command is never replaced. Start with an empty journal if the node's directory was
 * wiped, or if the cluster skipped an entry that this replica had applied. Otherwise the state read
 * before the node starts is wrong until the next compaction.
 * @param inner - A state machine in its initial state.
 * @param wal - Must stay open as long as the node. Close it after closing the node and awaiting
 *   {@link WalBacked.sync}. If it has `maxDiskBytes`, leave `whenFull` at `reject`: compaction
 *   needs space too, so `wait` can block the replica and its `close` indefinitely, and `evict`
 *   drops records that the state depends on.
 * @throws {CoreError} `CONFIGURATION_INVALID` if `inner` lacks `snapshot` or `restore`.
 * @throws {Error} if the journal has a format that this release cannot read.
 */
export async function walBacked(
  inner: Restorable,
  wal: Walrus,
  options: WalBackedOptions = {},
): Promise<WalBacked> {
  // Without them the state could not be reset, and Raft would reapply commands on top of the
  // journal's.
  if (typeof inner?.snapshot !== "function" || typeof inner.restore !== "function") {
    throw configurationError([
      "walBacked() requires a state machine with snapshot() and restore() methods",
    ]);
  }
  checkArgument("walBacked()", "wal", wal, withMethods("an open log", "append", "bounds"));
  checkOptions("walBacked()", options, { topic: aString });
  const { topic = "state-machine" } = options;
  const restoreInitial =
    inner.reset === undefined ? await captureInitialState(inner, Number.POSITIVE_INFINITY) : null;
  const machine = new WalBackedStateMachine(inner, wal, topic, async () =>
    restoreInitial === null ? inner.reset?.() : restoreInitial(),
  );
  await machine.replay();
  return machine;
}

class WalBackedStateMachine implements WalBacked {
  readonly name?: string;
  readonly digest?: NonNullable<StateMachine["digest"]>;
  readonly getDataBytes?: () => number;
  readonly #inner: Restorable;
  readonly #wal: Walrus;
  readonly #topic: string;
  readonly #journal: JournalWriter;
  readonly #resetInner: () => Promise<void>;
  #appliedIndex = 0;
  /** The last Raft index in the journal. Commands up to it are applied but not journaled again. */
  #loggedIndex = 0;
  /**
   * False while the state is being replaced, and after a throw that may have left it half modified.
   * Compaction, which can happen at any time, must not snapshot it then.
   */
  #isConsistent = true;
  /** Set while a snapshot is being written to the journal. */
  #writing: Promise<void> | null = null;

  constructor(inner: Restorable, wal: Walrus, topic: string, resetInner: () => Promise<void>) {
    if (inner.name !== undefined) this.name = inner.name;
    if (inner.digest !== undefined) this.digest = inner.digest.bind(inner);
    if (inner.getDataBytes !== undefined) this.getDataBytes = inner.getDataBytes.bind(inner);
    this.#inner = inner;
    this.#wal = wal;
    this.#topic = topic;
    this.#journal = new JournalWriter(wal, topic);
    this.#resetInner = resetInner;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  mayGrow(command: Uint8Array): boolean {
    return this.#inner.mayGrow?.(command) ?? true;
  }

  backPressure(): Promise<void> | null {
    return this.#journal.backPressure() ?? this.#inner.backPressure?.() ?? null;
  }

  apply(command: Uint8Array, context: ApplyContext): Uint8Array {
    const { failure } = this.#journal;
    if (failure !== null)
      throw new Error(
        `The state machine journal has failed: ${describeCause(failure)}. Reopen its WAL.`,
        { cause: failure },
      );
    const result = this.#applyInner(command, context);
    this.#appliedIndex = context.index;
    if (context.index > this.#loggedIndex) {
      this.#loggedIndex = context.index;
      void this.#journal.append(encodeRecord("command", context.index, command, context.term));
    }
    return result;
  }

  #applyInner(command: Uint8Array, context: ApplyContext): Uint8Array {
    try {
      return this.#inner.apply(command, context);
    } catch (error) {
      if (!isRejection(error)) this.#isConsistent = false;
      throw error;
    }
  }

  query(request: Uint8Array): Uint8Array {
    return this.#inner.query(request);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const head = new Uint8Array(headBytes);
    const view = new DataView(head.buffer);
    head[0] = snapshotVersion;
    view.setUint32(1, this.#appliedIndex % twoTo32, true);
    view.setUint32(5, this.#appliedIndex / twoTo32, true);
    return concatChunks([head], this.#inner.snapshot());
  }

  async reset(): Promise<void> {
    this.#isConsistent = false;
    await this.#resetInner();
    this.#appliedIndex = 0;
    this.#isConsistent = true;
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isConsistent = false;
    const reader = new ChunkReader(chunks);
    const head = await reader.expect(headBytes);
    if (head[0] !== snapshotVersion)
      throw new Error(
        `The snapshot has format ${String(head[0])}, but this release reads format ${snapshotVersion}.`,
      );
    const view = new DataView(head.buffer, head.byteOffset);
    const index = view.getUint32(5, true) * twoTo32 + view.getUint32(1, true);
    if (index <= this.#loggedIndex) await restoreMachine(this.#inner, reader.remaining());
    else {
      await this.#writing?.catch(() => undefined);
      await this.#write(index, reader.remaining(), (copied) => restoreMachine(this.#inner, copied));
      this.#loggedIndex = index;
    }
    this.#appliedIndex = index;
    this.#isConsistent = true;
  }

  async compact(index: number): Promise<void> {
    // Start both now: the journal must capture the current state, and the inner state machine must
    // see compactions in order.
    const compactInner = async (): Promise<void> => this.#inner.compact?.(index);
    await Promise.all([this.#compactJournal(), compactInner()]);
  }

  /** Replaces the journal's contents with a snapshot of the current state. */
  async #compactJournal(): Promise<void> {
    if (this.#journal.failure !== null || this.#writing !== null || !this.#isConsistent) return;
    // Records beyond the applied index are truncated too, and journaled again when they are
    // applied.
    this.#loggedIndex = this.#appliedIndex;
    await this.#write(this.#appliedIndex, concatChunks([], this.#inner.snapshot()));
  }

  sync(): Promise<void> {
    return this.#journal.settled();
  }

  /** Restores the last complete snapshot in the journal, then applies the commands after it. */
  async replay(): Promise<void> {
    const snapshot = await this.#lastSnapshot();
    if (snapshot !== null) {
      await restoreMachine(this.#inner, this.#chunks(snapshot.from, snapshot.to));
      this.#appliedIndex = snapshot.index;
    }
    for await (const { payload } of this.#wal.entries(
      this.#topic,
      snapshot?.from ?? this.#wal.bounds(this.#topic).first,
    )) {
      const record = decodeRecord(payload);
      if (record.kind !== "command" || record.index <= this.#appliedIndex) continue;
      await this.#inner.backPressure?.();
      this.#inner.apply(record.bytes, { index: record.index, term: record.term });
      this.#appliedIndex = record.index;
    }
    this.#loggedIndex = this.#appliedIndex;
  }

  /** Finds the last complete snapshot. Command records may be interleaved with its chunks. */
  async #lastSnapshot(): Promise<{ from: number; to: number; index: number } | null> {
    let from: number | null = null;
    let whole: { from: number; to: number; index: number } | null = null;
    for await (const { index: at, payload } of this.#wal.entries(
      this.#topic,
      this.#wal.bounds(this.#topic).first,
    )) {
      const { kind, index } = decodeRecord(payload);
      if (kind === "begin") from = at;
      else if (kind === "end" && from !== null) whole = { from, to: at, index };
    }
    return whole;
  }

  async *#chunks(from: number, to: number): AsyncGenerator<Uint8Array, void, void> {
    for await (const { index, payload } of this.#wal.entries(this.#topic, from)) {
      if (index >= to) return;
      const { kind, bytes } = decodeRecord(payload);
      if (kind === "chunk") yield bytes;
    }
  }

  /**
   * Writes a snapshot to the journal and truncates everything before it.
   * @param consume - Reads the chunks as they are written. Default: discards them.
   */
  async #write(
    index: number,
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    consume: (chunks: AsyncIterable<Uint8Array>) => Promise<void> = drain,
  ): Promise<void> {
    // Append synchronously, ahead of any later command: everything before this record is truncated.
    const begun = this.#journal.append(encodeRecord("begin", index));
    this.#writing = (async () => {
      const from = await begun;
      await consume(this.#copied(chunks));
      await this.#journal.append(encodeRecord("end", index));
      await this.#wal.sync();
      await this.#journal.truncateFront(from);
    })();
    try {
      await this.#writing;
    } finally {
      this.#writing = null;
    }
  }

  async *#copied(
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of chunks) {
      for (let from = 0; from < chunk.length; from += maxRecordBytes) {
        await this.#journal.append(
          encodeRecord("chunk", 0, chunk.subarray(from, from + maxRecordBytes)),
        );
      }
      yield chunk;
    }
  }
}

async function drain(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _chunk of chunks);
}
