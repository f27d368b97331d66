import type { Connection, Logger, NodeId, Stream } from "@octopii/interfaces";
import type { InstallSnapshot } from "@octopii/raft";
import { interrupted } from "../../types/snapshot-error.js";
import { FrameSource } from "../framing/frame-source.js";
import {
  encodeResponse,
  maxFrameBytes,
  SnapshotDecoder,
  snapshotProtocol,
} from "./snapshot-frames.js";
import { SnapshotSender } from "./snapshot-sender.js";

export { snapshotProtocol };

/** Limits of {@link SnapshotStreams}. */
export interface SnapshotStreamLimits {
  /** Concurrent incoming snapshots per peer. Further ones are rejected. */
  readonly maxReceivingPerPeer: number;
}

/** A leader sends a follower one snapshot at a time. */
export const snapshotStreamDefaults: SnapshotStreamLimits = { maxReceivingPerPeer: 1 };

/**
 * Handles an incoming snapshot, usually by calling its group's
 * {@link PeerReceiver.receiveSnapshot}.
 */
export type ReceiveSnapshot = (
  from: NodeId,
  message: InstallSnapshot,
  chunks: AsyncIterable<Uint8Array>,
) => Promise<void>;

/**
 * Transfers each snapshot on its own stream, at the receiver's pace. Neither side buffers more than
 * the stream's window and one frame. The receiver's iteration ends only after the whole snapshot
 * has been verified.
 */
export class SnapshotStreams {
  readonly #limits: SnapshotStreamLimits;
  readonly #logger: Logger;
  readonly #receiving = new Map<NodeId, number>();

  constructor(limits: SnapshotStreamLimits, logger: Logger) {
    this.#limits = limits;
    this.#logger = logger;
  }

  /**
   * Sends a snapshot and resolves when the peer has accepted it. On failure, the stream is reset
   * and the iteration of `chunks` is ended.
   * @param chunks - Chunks of any size, read one at a time as the stream has capacity. The stream
   *   takes ownership of them.
   * @throws {SnapshotError} `SNAPSHOT_REJECTED` with the peer's reason, or `SNAPSHOT_INTERRUPTED`
   *   if the stream failed.
   * @throws the error of `chunks`, the reason of `signal`, or the connection's error if it cannot
   *   open a stream.
   */
  async sendSnapshot(
    connection: Connection,
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    signal.throwIfAborted();
    const sender = new SnapshotSender(
      connection.openStream(snapshotProtocol),
      connection.peer.name,
    );
    const aborted = (): void => sender.abort(signal.reason);
    signal.addEventListener("abort", aborted, { once: true });
    try {
      await sender.send(message, chunks);
    } finally {
      signal.removeEventListener("abort", aborted);
      sender.close();
    }
  }

  /**
   * Handles an incoming `snapshotProtocol` stream. Never throws: failures are logged and reported
   * to the peer.
   * @param receive - Called once a valid message has arrived. Its `chunks` can be iterated once,
   *   and throw if the stream fails or is invalid. If it settles early, the response is sent
   *   immediately and the remaining data is not read.
   */
  acceptSnapshot(stream: Stream, connection: Connection, receive: ReceiveSnapshot): void {
    const { nodeId, name } = connection.peer;
    if (nodeId === null) return this.#respond(stream, name, "only members may send snapshots.");
    const receiving = this.#receiving.get(nodeId) ?? 0;
    if (receiving >= this.#limits.maxReceivingPerPeer)
      return this.#respond(stream, name, "another snapshot from the same node is in progress.");
    this.#receiving.set(nodeId, receiving + 1);
    void this.#receive(stream, nodeId, name, receive).then((rejection) => {
      this.#forget(nodeId);
      this.#respond(stream, name, rejection);
    });
  }

  /** Returns the reason for a rejection, or null if the snapshot was accepted. Never rejects. */
  async #receive(
    stream: Stream,
    from: NodeId,
    peer: string,
    receive: ReceiveSnapshot,
  ): Promise<string | null> {
    const source = new FrameSource(stream, maxFrameBytes);
    stream.onClose = () =>
      source.closed(interrupted("The stream closed before the end of the snapshot."));
    try {
      const decoder = new SnapshotDecoder();
      const message = decoder.message(await nextFrame(source), from);
      await receive(from, message, incoming(source, decoder));
      return null;
    } catch (error) {
      this.#logger.warn({ peer, error }, "Incoming snapshot rejected");
      return error instanceof Error ? error.message : "the receiver failed.";
    } finally {
      stream.onClose = null;
      // Unblock any read that is still waiting for a chunk.
      source.fail(interrupted("The snapshot is no longer being read."));
    }
  }

  #respond(stream: Stream, peer: string, rejection: string | null): void {
    try {
      for (const chunk of encodeResponse(rejection)) stream.write(chunk);
    } catch (error) {
      this.#logger.debug({ peer, error }, "Peer closed the snapshot stream before the response");
    }
    stream.onReadable = null;
    stream.end();
    stream.stop(0);
  }

  #forget(peer: NodeId): void {
    const left = (this.#receiving.get(peer) ?? 1) - 1;
    if (left === 0) this.#receiving.delete(peer);
    else this.#receiving.set(peer, left);
  }
}

async function* incoming(
  source: FrameSource,
  decoder: SnapshotDecoder,
): AsyncGenerator<Uint8Array, void, void> {
  for (;;) {
    const data = decoder.data(await nextFrame(source));
    if (data === null) break;
    yield data;
  }
  if ((await source.next()) !== null)
    throw interrupted("The snapshot stream has data after its end frame.");
}

async function nextFrame(source: FrameSource): Promise<Uint8Array> {
  const frame = await source.next();
  if (frame === null) throw interrupted("The stream ended before the end of the snapshot.");
  return frame;
}
