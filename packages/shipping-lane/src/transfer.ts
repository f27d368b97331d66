import type { PeerIdentity } from "@octopii/interfaces";

/** The progress of a transfer. */
export interface TransferProgress {
  /** The bytes that the receiver has verified and written, including resumed bytes. */
  readonly transferredBytes: number;
  readonly totalBytes: number;
}

/** Called synchronously once per chunk. Exceptions are logged. */
export type OnProgress = (progress: TransferProgress) => void;

/** A completed transfer, which the receiver has verified and published. */
export interface TransferResult {
  /** The transfer ID: 32 hexadecimal digits, the same on both sides. */
  readonly id: string;
  readonly name: string;
  /** The authenticated identity of the other side. */
  readonly peer: PeerIdentity;
  /** The size of the content. */
  readonly bytes: number;
  /**
   * The part of `bytes` that was not sent because the receiver had it from an interrupted attempt.
   */
  readonly resumedBytes: number;
  /** The SHA-256 of the content in hexadecimal, as printed by `sha256sum`. */
  readonly checksum: string;
  /** The time from the offer to the receiver's confirmation. */
  readonly durationMs: number;
}

/** Options of `sendFile()` and `sendBytes()`. */
export interface SendOptions {
  /** The name shown to the receiver: a single path component. Default: the file's base name. */
  readonly name?: string;
  /** Key-value pairs sent with the offer: at most 64 fields and 16 KiB in total. */
  readonly metadata?: Readonly<Record<string, string>>;
  /**
   * Cancels the transfer. The promise rejects with the signal's reason, and the receiver discards
   * its data.
   */
  readonly signal?: AbortSignal;
  readonly onProgress?: OnProgress;
  /** Default: the lane's `noProgressTimeoutMs`. */
  readonly noProgressTimeoutMs?: number;
}

/** Options of {@link IncomingOffer.saveTo} and {@link IncomingOffer.toMemory}. */
export interface ReceiveOptions {
  /** The largest size to accept. Overrides the lane's `maxFileBytes` or `maxMemoryBytes`. */
  readonly maxBytes?: number;
  /**
   * Cancels the transfer. The promise rejects with the signal's reason, and the sender is notified.
   * Ignored once publishing has started.
   */
  readonly signal?: AbortSignal;
  readonly onProgress?: OnProgress;
}

/** Options of {@link IncomingOffer.saveTo}. */
export interface SaveOptions extends ReceiveOptions {
  /**
   * Whether to replace an existing regular file. The new file gets no permission bit that the old
   * one lacks. Default: false, which fails the transfer with `EXISTS`.
   */
  readonly replace?: boolean;
}

/**
 * A transfer offered by a peer. No content is sent until it is accepted. Call exactly one of
 * `saveTo()`, `toMemory()` and `reject()`.
 */
export interface IncomingOffer {
  readonly id: string;
  /**
   * The name chosen by the sender: a single path component, without separators or control
   * characters, and never `..`.
   */
  readonly name: string;
  /** The exact size of the content in bytes. */
  readonly size: number;
  readonly metadata: Readonly<Record<string, string>>;
  readonly peer: PeerIdentity;
  /**
   * Aborts when the transfer fails, for example because the sender cancels, it times out or the
   * lane closes.
   */
  readonly signal: AbortSignal;
  /**
   * Receives the content into the file at `path`, in constant memory. The content is written to a
   * temporary file in the same directory, verified and fsynced. The file is then renamed and the
   * directory fsynced, before the sender is notified and the promise resolves.
   *
   * If the same peer's last transfer to `path` was interrupted, only missing or changed chunks are
   * sent. A failed transfer leaves `path` unchanged, unless the error's `outcome` is `unknown`.
   * @param path - Its directory must exist. Do not build it from peer input other than
   *   `offer.name`, which is safe to join to a directory.
   * @throws {LaneError} `EXISTS`, `TOO_LARGE`, `CORRUPT`, `STORAGE_FAILED`, `TIMEOUT`, `CANCELLED`,
   *   `DISCONNECTED` and others.
   * @throws the signal's reason if it aborts.
   */
  saveTo(path: string, options?: SaveOptions): Promise<TransferResult & { readonly path: string }>;
  /**
   * Receives the content into a buffer that the caller owns. Fails like
   * {@link IncomingOffer.saveTo}.
   */
  toMemory(options?: ReceiveOptions): Promise<TransferResult & { readonly data: Uint8Array }>;
  /**
   * Rejects the offer.
   * @param reason - A message for the sender.
   */
  reject(reason: string): void;
}

/**
 * Accepts or rejects an offer. An offer that is still undecided when the handler settles is
 * rejected. Exceptions are logged, and their text is not sent to the peer.
 */
export type OfferHandler = (offer: IncomingOffer) => void | Promise<void>;
