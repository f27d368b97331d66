import {
  type ChunkReader,
  concatBytes,
  encodeListHeader,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from "@octopii/common";
import type { EncodedRejection } from "../protocol/encode-rejection.js";
import type { SessionCommand } from "../protocol/envelope.js";
import { maxResults } from "../protocol/pending-commands.js";

/** A command's outcome, kept for retries. */
export type CachedResult = { readonly result: Uint8Array } | EncodedRejection;

/** Why a session's command was not applied. */
export type SessionError =
  /** The session does not exist or has been evicted. */
  | "expired"
  /** The command was already applied or abandoned by its client, and its result is gone. */
  | "evicted"
  /** The client has too many unacknowledged results. */
  | "limitExceeded";

interface Session {
  readonly id: number;
  /** Commands below this sequence are no longer applied, and their results are dropped. */
  lowestPendingSequence: number;
  readonly results: Map<number, CachedResult>;
  bytes: number;
}

/**
 * The limits are constants because replicas with different limits would diverge. Sessions are
 * evicted least recently used first, in log order, the only clock that all replicas share. Source:
 * Raft thesis §6.3.
 */
export const maxSessions = 4_096;
/** The total size of the results kept for all sessions. */
export const maxResultBytes: number = 16 * 1024 * 1024;

/** The size charged for each result in addition to its bytes. */
const resultOverheadBytes = 64;
const formatVersion = 1;
const kinds = { result: 0, rejection: 1, codedRejection: 2 } as const;
const encoder = new TextEncoder();
/**
 * By default, a decoder drops a leading byte order mark. A rejection would then be shorter on a
 * replica that has restored a snapshot. Sizes decide which sessions are evicted, so the replicas
 * could diverge. This decoder keeps the mark.
 */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * The client sessions and the results of their recent commands. Part of the replicated state.
 *
 * A client that loses a response cannot know whether its command was applied. It sends the command
 * again, so the log may contain it twice. Each command therefore carries a session ID and a
 * sequence number. The table keeps the first result, and returns it for a duplicate.
 *
 * Each command also carries the lowest sequence that its client still waits for, and the table
 * drops the results below that. It then cannot tell whether a command with a lower sequence is a
 * duplicate, so it refuses the command. The same holds for all commands of an evicted session.
 */
export class SessionTable {
  /** Ordered from least to most recently used. */
  readonly #sessions = new Map<number, Session>();
  #bytes = 0;

  get size(): number {
    return this.#sessions.size;
  }

  open(id: number): void {
    this.#sessions.set(id, { id, lowestPendingSequence: 0, results: new Map(), bytes: 0 });
    this.#evict(id);
  }

  close(id: number): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#remove(session);
  }

  /** Whether the command's session is open, and has neither applied nor abandoned it. */
  isNew({ session: id, sequence }: SessionCommand): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    return sequence >= session.lowestPendingSequence && !session.results.has(sequence);
  }

  /**
   * Applies a command, or returns its cached result if it was applied before.
   * @param apply - Called at most once. The table must not be used while its promise is pending.
   */
  apply<Outcome extends CachedResult | Promise<CachedResult>>(
    command: SessionCommand,
    apply: () => Outcome,
  ): Outcome | CachedResult | SessionError {
    const session = this.#sessions.get(command.session);
    if (session === undefined) return "expired";
    // Inserting the session again moves it to the end, as the most recently used.
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    this.#dropAcknowledged(session, command.lowestPendingSequence);
    const known = session.results.get(command.sequence);
    if (known !== undefined) return copyResult(known);
    if (command.sequence < session.lowestPendingSequence) return "evicted";
    if (!hasRoom(session, command.sequence)) return "limitExceeded";
    const outcome = apply();
    if (outcome instanceof Promise)
      return outcome.then((late) => this.#keep(session, command, late)) as Outcome;
    return this.#keep(session, command, outcome);
  }

  #keep(session: Session, command: SessionCommand, outcome: CachedResult): CachedResult {
    // Keep a copy, because the caller may modify its result.
    const kept = copyResult(outcome);
    session.results.set(command.sequence, kept);
    this.#count(session, getCost(kept));
    this.#evict(session.id);
    return outcome;
  }

  /** Removes all sessions. */
  clear(): void {
    this.#sessions.clear();
    this.#bytes = 0;
  }

  /**
   * Encodes the table: `version u8, sessions u32`, then for each session, least recently used
   * first, `id u64, lowestPendingSequence u64, results u32`, then for each of its results
   * `sequence u64, kind u8, length u32, bytes`. The bytes of a rejection with a code or data are
   * `length u32, fields, message`.
   */
  *encode(): Generator<Uint8Array, void, void> {
    yield encodeListHeader(formatVersion, this.#sessions.size);
    for (const session of this.#sessions.values()) yield encodeSession(session);
  }

  /** Replaces the table with the output of {@link encode}. */
  async restore(reader: ChunkReader): Promise<void> {
    this.clear();
    await reader.expectVersion("sessions", formatVersion);
    const count = await reader.expectCount("sessions", maxSessions);
    for (let i = 0; i < count; i++) await this.#restoreOne(reader);
  }

  async #restoreOne(reader: ChunkReader): Promise<void> {
    const head = await reader.expect(16);
    const session: Session = {
      id: readU64(head, 0),
      lowestPendingSequence: readU64(head, 8),
      results: new Map(),
      bytes: 0,
    };
    const count = await reader.expectCount("results in one session", maxResults);
    this.#sessions.set(session.id, session);
    for (let i = 0; i < count; i++) {
      const result = await reader.expect(13);
      const length = readU32(result, 9);
      // No length check: a single result may exceed `maxResultBytes`.
      const bytes = (await reader.expect(length)).slice();
      const kept = decodeResult(result[8] as number, bytes);
      session.results.set(readU64(result, 0), kept);
      this.#count(session, getCost(kept));
    }
  }

  #dropAcknowledged(session: Session, lowestPendingSequence: number): void {
    if (lowestPendingSequence <= session.lowestPendingSequence) return;
    session.lowestPendingSequence = lowestPendingSequence;
    for (const [sequence, kept] of session.results) {
      if (sequence >= lowestPendingSequence) continue;
      session.results.delete(sequence);
      this.#count(session, -getCost(kept));
    }
  }

  /**
   * Evicts sessions until the limits hold.
   * @param spared - The session just used, which is never evicted.
   */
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

/**
 * The lowest pending command is always admitted. Only its response frees space, so rejecting it
 * would deadlock the session.
 */
function hasRoom({ lowestPendingSequence, bytes }: Session, sequence: number): boolean {
  return (
    sequence === lowestPendingSequence ||
    (sequence - lowestPendingSequence < maxResults && bytes < maxResultBytes)
  );
}

/** Copies a result so that it does not retain a larger buffer. `slice` would not copy a Buffer. */
const copyResult = (kept: CachedResult): CachedResult =>
  "result" in kept ? { result: new Uint8Array(kept.result) } : kept;
const getCost = (kept: CachedResult): number => getBytes(kept).length + resultOverheadBytes;

function getKind(kept: CachedResult): number {
  if ("result" in kept) return kinds.result;
  return kept.fields === undefined ? kinds.rejection : kinds.codedRejection;
}

function getBytes(kept: CachedResult): Uint8Array {
  if ("result" in kept) return kept.result;
  const message = encoder.encode(kept.rejection);
  if (kept.fields === undefined) return message;
  const length = new Uint8Array(4);
  writeU32(length, 0, kept.fields.length);
  return concatBytes([length, kept.fields, message]);
}

function decodeResult(kind: number, bytes: Uint8Array): CachedResult {
  if (kind === kinds.rejection) return { rejection: decoder.decode(bytes) };
  if (kind !== kinds.codedRejection) return { result: bytes };
  const end = 4 + readU32(bytes, 0);
  return { rejection: decoder.decode(bytes.subarray(end)), fields: bytes.slice(4, end) };
}

function encodeSession({ id, lowestPendingSequence, results }: Session): Uint8Array {
  const all = [...results].map(([sequence, kept]) => ({
    sequence,
    kind: getKind(kept),
    bytes: getBytes(kept),
  }));
  const encoded = new Uint8Array(all.reduce((sum, { bytes }) => sum + 13 + bytes.length, 20));
  writeU64(encoded, 0, id);
  writeU64(encoded, 8, lowestPendingSequence);
  writeU32(encoded, 16, all.length);
  let at = 20;
  for (const { sequence, kind, bytes } of all) {
    writeU64(encoded, at, sequence);
    encoded[at + 8] = kind;
    writeU32(encoded, at + 9, bytes.length);
    encoded.set(bytes, at + 13);
    at += 13 + bytes.length;
  }
  return encoded;
}
