import type { Connection, Stream } from "@octopii/interfaces";
import type { LaneConnection } from "./dependencies.ts";
import type {
  DirectoryResult,
  FetchOptions,
  OfferHandler,
  RequestHandler,
  SendDirectoryOptions,
  SendOptions,
  TransferResult,
} from "./transfer.ts";

/**
 * Gauges and counters of a shipping lane. Counters start when the lane is created. A fetch counts
 * as outgoing on the lane that calls `fetchFile()`, and as incoming on the holder.
 */
export interface ShippingLaneStats {
  /** Outgoing transfers in progress. */
  readonly sending: number;
  /** Outgoing transfers queued behind `maxSendingPerConnection`. */
  readonly waiting: number;
  /** Incoming transfers in progress. */
  readonly receiving: number;
  /** Outgoing transfers that succeeded. */
  readonly sent: number;
  /** Outgoing transfers that failed or were canceled. */
  readonly sendFailures: number;
  /**
   * Incoming streams rejected without being read, because a limit was reached, `onOffer` was null
   * or the lane was closed.
   */
  readonly rejectedStreams: number;
}

/**
 * Sends and receives files, buffers and streams over any number of connections. It uses no threads,
 * and holds handles only during transfers.
 */
export interface ShippingLane {
  /** Accepts or rejects incoming offers. While it is null, all offers are rejected. */
  onOffer: OfferHandler | null;
  /** Accepts or rejects the `fetchFile()` calls of peers. While it is null, all are rejected. */
  onRequest: RequestHandler | null;
  /**
   * Requests the file `name` from the peer's `onRequest`, and saves it at `path` with the
   * guarantees of `IncomingOffer.saveTo`. After an interruption, call it again to resume. This lane
   * needs neither `onOffer` nor `serve()`.
   * @param name - A single path component.
   * @param path - Its directory must exist.
   * @throws {LaneError} `REJECTED` if the peer rejects the request, `SOURCE_FAILED` if its file is
   *   missing or unreadable, `NAME_INVALID`, and the errors of `IncomingOffer.saveTo`.
   * @throws the signal's reason if it aborts.
   */
  fetchFile(
    connection: LaneConnection,
    name: string,
    path: string,
    options?: FetchOptions,
  ): Promise<TransferResult>;
  /**
   * Sends a file in constant memory. Resolves once the peer has verified and published it. After
   * `INTERRUPTED`, `CLOSED` or a crash, call it again to resume: chunks that the peer
   * has saved are not resent.
   * @throws {LaneError} with one of the codes in `LaneErrorCode`.
   * @throws the signal's reason if it aborts.
   */
  sendFile(
    connection: LaneConnection,
    path: string,
    options?: SendOptions,
  ): Promise<TransferResult>;
  /**
   * Sends a directory with its modes, times and symbolic links, and with the guarantees of
   * {@link ShippingLane.sendFile}. Skips files whose content the peer has, so call it again to
   * resume. Progress and the rate limit cover the whole directory. After a failure, the files that
   * were already published remain, whatever the error's `outcome`.
   *
   * Resolves once the peer's handler of the last batch has succeeded. If that handler throws or
   * exceeds `handlerTimeoutMs`, the outcome is `unknown`. If entries change, vanish or cannot be
   * read or named, the others are sent. The call then fails, and `details.failedEntries` has the
   * `path`, `code` and `message` of each.
   *
   * A tree that gains entries while it is listed is listed again, up to three times.
   * @returns the totals, and the special files and links that were left out.
   * @throws {LaneError} `NAME_INVALID` if two names collide on the peer's file system, and the
   *   errors of {@link ShippingLane.sendFile}.
   */
  sendDirectory(
    connection: LaneConnection,
    path: string,
    options?: SendDirectoryOptions,
  ): Promise<DirectoryResult>;
  /**
   * Sends a buffer. Otherwise the same as {@link ShippingLane.sendFile}.
   * @param bytes - Not copied: do not modify it until the promise settles. The call computes its
   *   CRC-32 synchronously, and fails with `SOURCE_CHANGED` instead of sending other content.
   */
  sendBytes(
    connection: LaneConnection,
    bytes: Uint8Array,
    options: SendOptions & { readonly name: string },
  ): Promise<TransferResult>;
  /**
   * Sends a stream of unknown length in constant memory, reading it only as fast as the peer
   * receives. It cannot be resumed. Otherwise the same as {@link ShippingLane.sendFile}.
   * @param source - Any async iterable of bytes, such as a Node.js or web stream. Chunks are
   *   copied, so it may reuse its buffer. It is closed when the transfer ends, so each call needs
   *   a new one.
   * @throws {LaneError} `SOURCE_FAILED` if the source throws, and `INTERRUPTED` if it yields
   *   nothing for the `noProgressTimeoutMs` of either side.
   */
  sendStream(
    connection: LaneConnection,
    source: AsyncIterable<Uint8Array>,
    options: SendOptions & { readonly name: string },
  ): Promise<TransferResult>;
  /**
   * Receives a transfer on `stream` if it uses the shipping lane protocol. Call this from
   * `onStream` when the connection carries several protocols.
   * @returns false, without touching the stream, if it uses another protocol.
   */
  acceptStream(stream: Stream, connection: LaneConnection): boolean;
  /**
   * Receives transfers on a dedicated connection. Sets its `onStream` and rejects streams of other
   * protocols.
   */
  serve(connection: Connection): void;
  /**
   * Removes the partial files of interrupted transfers from a directory and its subdirectories, so
   * that they cannot be resumed. This lane's transfers in progress are not affected.
   * @returns the number of files removed.
   * @throws the file system's error if the directory cannot be read.
   */
  cleanUp(directory: string): Promise<number>;
  stats(): ShippingLaneStats;
  /**
   * Aborts all transfers, notifies the peers, and resolves once all files are closed. Partial files
   * are kept for resumption, and a file that is already being published is completed. Does not wait
   * for offer handlers or close connections. Repeated calls return the same promise.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
