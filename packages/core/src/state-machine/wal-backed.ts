import type { Walrus } from "@octopii/walrus";
import { configurationError } from "../errors.js";
import { rememberBeginning } from "./beginning.js";
import { ChunkReader } from "./chunk-reader.js";
import { concatenated } from "./concatenated.js";
import { decodeRecord, encodeRecord } from "./journal.js";
import { JournalWriter } from "./journal-writer.js";
import { type ApplyContext, isRejection, type StateMachine } from "./state-machine.js";

/** Settings of {@link walBacked}. */
export interface WalBackedOptions {
  /** The topic of the log that holds the commands. Default `state-machine`. */
  readonly topic?: string;
}

/** A state machine that keeps a log of its own. */
export interface WalBacked extends StateMachine {
  /** The index, in Raft's log, of the last entry that this state has in it. */
  readonly appliedIndex: number;
  /** Resolves when all that was applied is in the log of its own, as durable as that log is. @throws what an append failed with. */
  flush(): Promise<void>;
}

/** What {@link walBacked} wraps: its state must be able to leave, or its log could never be shortened. */
export type Restorable = StateMachine & {
  readonly snapshot: NonNullable<StateMachine["snapshot"]>;
  readonly restore: NonNullable<StateMachine["restore"]>;
};

const headBytes = 9;
/** No record of a snapshot is longer: what a state machine gives at once may be of any length, and a record may not. */
const pieceBytes = 1024 * 1024;
const snapshotVersion = 1;
const twoTo32 = 2 ** 32;

/**
 * Keeps the commands that a state machine applied in a log of its own, and brings it back from there: so the state can be read before the node
 * has joined its cluster. When its node starts, Raft's snapshot and log give the state again, from which the results of commands follow as on every
 * replica; each command stands in the log with its index in Raft's, so that it is not logged twice. Queries are not logged, and neither are
 * commands that were refused.
 *
 * It is shortened when Raft's log is: to a snapshot of the state, and what came after. No command waits for its record: what a crash takes from this
 * log, Raft's has. Only while the log's queue is full is the replica held up. If the log fails, the state machine throws at the next command, and its
 * replica halts.
 *
 * What is logged under an index is not replaced. So begin an empty log where the node's directory was wiped, or the cluster has skipped an entry
 * that this replica had applied: until the next compaction, the state that is read before the node starts would be wrong.
 * @param inner - as it is when it is new.
 * @param wal - stays open for as long as the node, and is closed by its owner after it and a {@link WalBacked.flush}. If it has `maxDiskBytes`,
 * leave `whenFull` at `reject`: shortening needs room itself, so `wait` can hold the replica and its `close` up for ever, and `evict` drops
 * records that the state is made of.
 * @throws {CoreError} `CONFIGURATION_INVALID` if `inner` lacks `snapshot` or `restore`.
 * @throws Error if the log holds what this release cannot read.
 */
export async function walBacked(
  inner: Restorable,
  wal: Walrus,
  { topic = "state-machine" }: WalBackedOptions = {},
): Promise<WalBacked> {
  // It could not be put back to its beginning, and Raft would apply each command on top of what our log has given.
  if (typeof inner?.snapshot !== "function" || typeof inner.restore !== "function") {
    throw configurationError([
      "walBacked needs a state machine with the methods snapshot and restore",
    ]);
  }
  const remembered =
    inner.reset === undefined ? await rememberBeginning(inner, Number.POSITIVE_INFINITY) : null;
  const machine = new WalBackedStateMachine(inner, wal, topic, async () =>
    remembered === null ? inner.reset?.() : remembered(),
  );
  await machine.replay();
  return machine;
}

class WalBackedStateMachine implements WalBacked {
  readonly #inner: Restorable;
  readonly #wal: Walrus;
  readonly #topic: string;
  readonly #journal: JournalWriter;
  readonly #resetInner: () => Promise<void>;
  #appliedIndex = 0;
  /** The last entry that the log of our own holds: what Raft gives again is applied, and not logged twice. */
  #loggedIndex = 0;
  /** False while the state is being replaced, and after a throw that may have left it half changed. A compaction can come at any time. */
  #isWhole = true;
  /** A snapshot goes into the log. */
  #writing: Promise<void> | null = null;

  constructor(inner: Restorable, wal: Walrus, topic: string, resetInner: () => Promise<void>) {
    this.#inner = inner;
    this.#wal = wal;
    this.#topic = topic;
    this.#journal = new JournalWriter(wal, topic);
    this.#resetInner = resetInner;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  backPressure(): Promise<void> | null {
    return this.#journal.backPressure() ?? this.#inner.backPressure?.() ?? null;
  }

  apply(command: Uint8Array, context: ApplyContext): Uint8Array {
    const { failure } = this.#journal;
    if (failure !== null)
      throw new Error("The state machine's own log has failed; open it anew.", { cause: failure });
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
      if (!isRejection(error)) this.#isWhole = false;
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
    return concatenated([head], this.#inner.snapshot());
  }

  async reset(): Promise<void> {
    this.#isWhole = false;
    await this.#resetInner();
    this.#appliedIndex = 0;
    this.#isWhole = true;
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isWhole = false;
    const reader = new ChunkReader(chunks);
    const head = await reader.expect(headBytes);
    if (head[0] !== snapshotVersion)
      throw new Error(
        `The snapshot has format ${String(head[0])}; this release reads format ${snapshotVersion}.`,
      );
    const view = new DataView(head.buffer, head.byteOffset);
    const index = view.getUint32(5, true) * twoTo32 + view.getUint32(1, true);
    if (index <= this.#loggedIndex) await this.#inner.restore(reader.remaining());
    else {
      await this.#writing?.catch(() => undefined);
      await this.#write(index, reader.remaining(), (copied) => this.#inner.restore(copied));
      this.#loggedIndex = index;
    }
    this.#appliedIndex = index;
    this.#isWhole = true;
  }

  async compact(index: number): Promise<void> {
    // Side by side: ours takes the state as it is at this call, and the inner one hears of compactions in their order.
    const passOn = async (): Promise<void> => this.#inner.compact?.(index);
    await Promise.all([this.#shorten(), passOn()]);
  }

  /** The log of our own is shortened along with Raft's. */
  async #shorten(): Promise<void> {
    if (this.#journal.failure !== null || this.#writing !== null || !this.#isWhole) return;
    // What the log has beyond that goes with what is before the snapshot, and is logged again when it is applied.
    this.#loggedIndex = this.#appliedIndex;
    await this.#write(this.#appliedIndex, concatenated([], this.#inner.snapshot()));
  }

  flush(): Promise<void> {
    return this.#journal.settled();
  }

  /** Brings the state back: the last snapshot that is whole, and what was applied after it. */
  async replay(): Promise<void> {
    const snapshot = await this.#lastSnapshot();
    if (snapshot !== null) {
      await this.#inner.restore(this.#chunks(snapshot.from, snapshot.to));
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

  /** Where the last whole snapshot stands in the log, commands among its chunks. */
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

  /** Puts a snapshot into the log, and drops what is before it. @param consume - takes the chunks on their way; default nobody. */
  async #write(
    index: number,
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
    consume: (chunks: AsyncIterable<Uint8Array>) => Promise<void> = drain,
  ): Promise<void> {
    // At once, before any command that comes later: what stands before it is dropped in the end.
    const begun = this.#journal.append(encodeRecord("begin", index));
    this.#writing = (async () => {
      const from = await begun;
      await consume(this.#copied(chunks));
      await this.#journal.append(encodeRecord("end", index));
      await this.#wal.flush();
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
      for (let from = 0; from < chunk.length; from += pieceBytes) {
        await this.#journal.append(
          encodeRecord("chunk", 0, chunk.subarray(from, from + pieceBytes)),
        );
      }
      yield chunk;
    }
  }
}

async function drain(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _chunk of chunks);
}
