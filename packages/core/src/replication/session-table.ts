import { toDataView } from "@octopii/common";
import type { SessionCommand } from "../protocol/envelope.js";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";

/** What is kept of a command's outcome. */
export type CachedResult = { readonly result: Uint8Array } | { readonly rejection: string };

/** Why a command of a session was not applied. */
export type SessionError =
  /** There is no such session, or no longer. */
  | "expired"
  /** It was applied, or given up by its client, before; its result is kept no more. */
  | "evicted"
  /** The client has too many commands whose answers it has not confirmed. */
  | "limitExceeded";

interface Session {
  readonly id: number;
  /** Below this sequence nothing is applied any more, and no result kept. */
  lowestPendingSequence: number;
  readonly results: Map<number, CachedResult>;
  bytes: number;
}

/**
 * Limits that every replica must share, or the replicas would part: so they are no options. The session that was used least recently, by the
 * order of the log, goes first: the log is the one clock that all replicas read alike. Source: Raft thesis section 6.3.
 */
export const maxSessions = 4_096;
/** How many results of one session are kept at once: a window of sequences that begins at the oldest without an answer. */
export const maxResults = 1_024;
/** How many bytes of results are kept for all sessions together. */
export const maxResultBytes: number = 16 * 1024 * 1024;

/** What a kept result costs beyond its bytes. */
const resultOverheadBytes = 64;
const formatVersion = 1;
const encoder = new TextEncoder();
/** Leaves a byte order mark where it is: what a result costs must be the same on every replica. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** The sessions of a cluster's clients, as every replica knows them, and what became of their latest commands. Part of the replicated state. */
export class SessionTable {
  /** From the one least recently used to the latest. */
  readonly #sessions = new Map<number, Session>();
  #bytes = 0;

  get size(): number {
    return this.#sessions.size;
  }

  /** @param id - the index of the entry that opens it. */
  open(id: number): void {
    this.#sessions.set(id, { id, lowestPendingSequence: 0, results: new Map(), bytes: 0 });
    this.#evict(id);
  }

  close(id: number): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#remove(session);
  }

  /** Applies a command unless it was applied before; then its result is what it was. @param apply - called once at most. */
  apply(command: SessionCommand, apply: () => CachedResult): CachedResult | SessionError {
    const session = this.#sessions.get(command.session);
    if (session === undefined) return "expired";
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    this.#forgetAnswered(session, command.lowestPendingSequence);
    const known = session.results.get(command.sequence);
    if (known !== undefined) return copyOf(known);
    if (command.sequence < session.lowestPendingSequence) return "evicted";
    if (!hasRoom(session, command.sequence)) return "limitExceeded";
    const outcome = apply();
    // The caller's result is the caller's to change.
    const kept = copyOf(outcome);
    session.results.set(command.sequence, kept);
    this.#count(session, costOf(kept));
    this.#evict(session.id);
    return outcome;
  }

  /** Begins anew, without any. */
  clear(): void {
    this.#sessions.clear();
    this.#bytes = 0;
  }

  /** In chunks: `version u8, sessions u32`, then of each, least recently used first: `id u64, lowestPendingSequence u64, results u32`, and of each of these `sequence u64, kind u8, length u32, bytes`. */
  *encode(): Generator<Uint8Array, void, void> {
    const head = new Uint8Array(5);
    head[0] = formatVersion;
    toDataView(head).setUint32(1, this.#sessions.size, true);
    yield head;
    for (const session of this.#sessions.values()) yield encodeSession(session);
  }

  /** Becomes what {@link encode} wrote. */
  async restore(reader: ChunkReader): Promise<void> {
    this.clear();
    const head = toDataView(await reader.expect(5));
    const version = head.getUint8(0);
    if (version !== formatVersion) {
      throw new Error(
        `The snapshot's sessions have format ${version}; this release reads format ${formatVersion}: run the one that wrote it.`,
      );
    }
    const count = head.getUint32(1, true);
    if (count > maxSessions)
      throw new Error(`The snapshot tells of ${count} sessions; there are ${maxSessions} at most.`);
    for (let i = 0; i < count; i++) await this.#restoreOne(reader);
  }

  async #restoreOne(reader: ChunkReader): Promise<void> {
    const head = toDataView(await reader.expect(20));
    const session: Session = {
      id: getU64(head, 0),
      lowestPendingSequence: getU64(head, 8),
      results: new Map(),
      bytes: 0,
    };
    const count = head.getUint32(16, true);
    if (count > maxResults)
      throw new Error(
        `The snapshot tells of ${count} results in a session; there are ${maxResults} at most.`,
      );
    this.#sessions.set(session.id, session);
    for (let i = 0; i < count; i++) {
      const result = toDataView(await reader.expect(13));
      const length = result.getUint32(9, true);
      // One result alone may be longer than all that are kept beside others.
      const bytes = (await reader.expect(length)).slice();
      const kept =
        result.getUint8(8) === 1 ? { rejection: decoder.decode(bytes) } : { result: bytes };
      session.results.set(getU64(result, 0), kept);
      this.#count(session, costOf(kept));
    }
  }

  #forgetAnswered(session: Session, lowestPendingSequence: number): void {
    if (lowestPendingSequence <= session.lowestPendingSequence) return;
    session.lowestPendingSequence = lowestPendingSequence;
    for (const [sequence, kept] of session.results) {
      if (sequence >= lowestPendingSequence) continue;
      session.results.delete(sequence);
      this.#count(session, -costOf(kept));
    }
  }

  /** Makes room. @param spared - was used just now. */
  #evict(spared: number): void {
    for (const session of this.#sessions.values()) {
      if (this.#sessions.size <= maxSessions && this.#bytes <= maxResultBytes) return;
      if (session.id !== spared) this.#remove(session);
    }
  }

  #remove(session: Session): void {
    this.#sessions.delete(session.id);
    this.#bytes -= session.bytes;
  }

  #count(session: Session, bytes: number): void {
    session.bytes += bytes;
    this.#bytes += bytes;
  }
}

/** Only the answer to the oldest command frees room, so those that overtook it must not keep it out: all would wait for each other. */
function hasRoom({ lowestPendingSequence, bytes }: Session, sequence: number): boolean {
  return (
    sequence === lowestPendingSequence ||
    (sequence - lowestPendingSequence < maxResults && bytes < maxResultBytes)
  );
}

/** A result of one's own, which keeps no larger buffer alive. Not by `slice`, which does not copy what is a Buffer. */
const copyOf = (kept: CachedResult): CachedResult =>
  "result" in kept ? { result: new Uint8Array(kept.result) } : kept;
const bytesOf = (kept: CachedResult): Uint8Array =>
  "result" in kept ? kept.result : encoder.encode(kept.rejection);
const costOf = (kept: CachedResult): number => bytesOf(kept).length + resultOverheadBytes;
const twoTo32 = 2 ** 32;
const getU64 = (view: DataView, at: number): number =>
  view.getUint32(at + 4, true) * twoTo32 + view.getUint32(at, true);

function setU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % twoTo32, true);
  view.setUint32(at + 4, value / twoTo32, true);
}

function encodeSession({ id, lowestPendingSequence, results }: Session): Uint8Array {
  const all = [...results].map(([sequence, kept]) => ({
    sequence,
    isRejection: "rejection" in kept,
    bytes: bytesOf(kept),
  }));
  const encoded = new Uint8Array(all.reduce((sum, { bytes }) => sum + 13 + bytes.length, 20));
  const view = toDataView(encoded);
  setU64(view, 0, id);
  setU64(view, 8, lowestPendingSequence);
  view.setUint32(16, all.length, true);
  let at = 20;
  for (const { sequence, isRejection, bytes } of all) {
    setU64(view, at, sequence);
    view.setUint8(at + 8, isRejection ? 1 : 0);
    view.setUint32(at + 9, bytes.length, true);
    encoded.set(bytes, at + 13);
    at += 13 + bytes.length;
  }
  return encoded;
}
