import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { freeBytes, type Semaphore, writeU32 } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import { crcBytes, encodeTable, getInitialCrc, pieceBytes, piecesPerBlock } from "./blocks.ts";
import type { SpaceClaim } from "./space-budget.ts";

/** The writers that keep the disk busy share this many queued pieces, and as many being written. */
const sharedPieces = 128;
/** Syncing as the file grows keeps the last fsync short, and with it the log's on the same disk. */
const maxUnsyncedBytes = 16 * 1024 * 1024;

/** What all writers of a node share. */
export interface DiskLoad {
  /** The writers that wait for the disk. */
  busyWriters: number;
  /** Grows with each write or fsync that ends. */
  finishedOperations: number;
}

export interface BlockWriterSettings {
  readonly tag: string;
  readonly load: DiskLoad;
  readonly claim: SpaceClaim;
  /** Creates the file, when the writer has its first turn. */
  readonly open: () => Promise<File>;
  /** Whether that file needs no fsync after a write. */
  readonly hasDurableWrites: boolean;
  /** Limits the writers that have work for the disk. Without it, the caller limits them. */
  readonly turns?: { readonly permits: Semaphore; readonly signal: AbortSignal } | undefined;
}

const ignore = (): void => undefined;

/**
 * Writes a copy in the layout of `blocks.ts`, and hashes it. Each write takes the pieces that have
 * arrived during the previous one.
 *
 * A writer keeps its turn for as long as it has work for the disk. A fast source thus runs to its
 * end while the rest of a burst waits without a buffer or a file. The disk catches up with a slow
 * source, whose writer then has no turn and only one piece, and so delays no other.
 */
export class BlockWriter {
  readonly #settings: BlockWriterSettings;
  readonly #hash = createHash("sha256");
  readonly #crcs: number[] = [];
  #file: File | undefined;
  /** The piece that is being filled, with room for a block's CRC. */
  #piece: Uint8Array | undefined;
  #filled = 0;
  #queue: Uint8Array[] = [];
  #position = 0;
  #syncedPosition = 0;
  #writing: Promise<void> | undefined;
  #syncing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;
  #onRoom: () => void = ignore;
  #hasTurn = false;
  #isWaitingForSource = true;

  constructor(settings: BlockWriterSettings) {
    this.#settings = settings;
  }

  get writtenBytes(): number {
    return this.#position;
  }

  /** Copies `chunk`, which the caller may then reuse. A later call reports a failed write. */
  async add(chunk: Uint8Array): Promise<void> {
    this.#isWaitingForSource = false;
    if (!this.#hasTurn) await this.#takeTurn();
    for (let at = 0; at < chunk.length;) {
      // A full piece is queued only now, because the last one is stored differently.
      if (this.#filled === pieceBytes) {
        while (this.#isQueueFull()) await new Promise<void>((resolve) => (this.#onRoom = resolve));
        this.#queuePiece(false);
      }
      const part = chunk.subarray(at, at + pieceBytes - this.#filled);
      this.#piece ??= Buffer.allocUnsafeSlow(pieceBytes + crcBytes);
      this.#piece.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
    }
    this.#isWaitingForSource = true;
    this.#endTurnIfIdle();
  }

  /** Writes the rest, fsyncs the file, and returns its SHA-256. */
  async finish(): Promise<string> {
    this.#isWaitingForSource = false;
    if (!this.#hasTurn) await this.#takeTurn();
    this.#queuePiece(true);
    await this.#writing;
    this.#throwIfFailed();
    await this.#syncing;
    if (!this.#settings.hasDurableWrites) await this.#sync();
    return this.#hash.digest("hex");
  }

  async close(): Promise<void> {
    this.#queue = [];
    await this.#writing;
    await this.#syncing?.catch(ignore);
    this.#isWaitingForSource = true;
    this.#endTurnIfIdle();
    await this.#file?.close();
  }

  async #takeTurn(): Promise<void> {
    const { turns } = this.#settings;
    if (turns !== undefined) await turns.permits.acquire(turns.signal);
    this.#hasTurn = true;
    this.#throwIfFailed();
    if (this.#file === undefined) this.#writing ??= this.#writeQueue();
  }

  #endTurnIfIdle(): void {
    if (!this.#hasTurn || !this.#isWaitingForSource || this.#writing !== undefined) return;
    this.#hasTurn = false;
    this.#settings.turns?.permits.release();
  }

  #isQueueFull(): boolean {
    const share = Math.min(piecesPerBlock, sharedPieces / this.#settings.load.busyWriters);
    return this.#writing !== undefined && this.#queue.length >= share;
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #queuePiece(isLast: boolean): void {
    this.#throwIfFailed();
    const piece = this.#piece ?? new Uint8Array(crcBytes);
    const bytes = piece.subarray(0, this.#filled);
    const index = this.#crcs.length;
    const before =
      index % piecesPerBlock === 0
        ? getInitialCrc(this.#settings.tag, index / piecesPerBlock)
        : this.#crcs.at(-1);
    const crc = crc32(bytes, before);
    this.#crcs.push(crc);
    this.#hash.update(bytes);
    writeU32(piece, bytes.length, crc);
    const endsBlock = isLast || this.#crcs.length % piecesPerBlock === 0;
    this.#queue.push(endsBlock ? piece.subarray(0, bytes.length + crcBytes) : bytes);
    if (isLast && index > 0) this.#queue.push(encodeTable(this.#crcs));
    this.#piece = undefined;
    this.#filled = 0;
    this.#writing ??= this.#writeQueue();
  }

  /** Never rejects. */
  async #writeQueue(): Promise<void> {
    const { load, open } = this.#settings;
    load.busyWriters++;
    try {
      this.#file ??= await open();
      while (this.#queue.length > 0) await this.#write(this.#file, this.#queue.splice(0));
    } catch (error) {
      this.#failure = { error };
    }
    load.busyWriters--;
    this.#writing = undefined;
    this.#onRoom();
    this.#endTurnIfIdle();
  }

  async #write(file: File, pieces: readonly Uint8Array[]): Promise<void> {
    const { claim, load } = this.#settings;
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    await claim.ensure(bytes);
    const written = file.write(pieces, this.#position);
    this.#onRoom();
    await written;
    claim.spend(bytes);
    load.finishedOperations++;
    for (const { buffer } of pieces) freeBytes(new Uint8Array(buffer));
    this.#position += bytes;
    if (this.#position - this.#syncedPosition < maxUnsyncedBytes) return;
    // The kernel reports a write error only once, so the result of each fsync counts.
    await this.#syncing;
    this.#syncedPosition = this.#position;
    this.#syncing = this.#sync();
    this.#syncing.catch(ignore);
  }

  async #sync(): Promise<void> {
    await this.#file?.sync();
    this.#settings.load.finishedOperations++;
  }
}
