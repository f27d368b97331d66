import { crc32 } from "node:zlib";
import {
  getErrorMessage,
  orAborted,
  sanitizeText,
  TransferWindow,
  transferWindowBytes,
  writeU32,
} from "@octopii/common";
import type { Clock, Connection, Logger, NodeId, Stream } from "@octopii/interfaces";
import {
  decodeMessages,
  encodeMessages,
  type InstallSnapshot,
  type PeerReceiver,
} from "@octopii/raft";
import { FrameStream } from "./frame-stream.ts";

/**
 * The protocol name and version of a stream that carries one snapshot, in length-prefixed frames.
 *
 * The sender's frames are the encoded `InstallSnapshot` message, the data in non-empty chunks, an
 * empty frame, and the CRC-32 of all of these (u32, little-endian). The receiver acknowledges each
 * with an empty frame. Its last frame is one of {@link snapshotResults}, followed by the reason for
 * a rejection.
 */
export const snapshotProtocol = "octopii/raft-snapshot/1";

/** `accepted` means that the snapshot is stored or not needed. */
export const snapshotResults = { accepted: 0, rejected: 1 } as const;

const maxChunkBytes = 64 * 1024;
/** Larger than a chunk, and than a message with the maximum number of members. */
const maxFrameBytes = 128 * 1024;
/** A leader sends one snapshot at a time, but a cancelled one may still be ending. */
const maxInboundTransfers = 2;
const maxReasonChars = 512;

/** Sends and receives snapshots at the receiver's pace, each on a stream of its own. */
export class SnapshotTransfers {
  readonly #inbound = new WeakMap<Connection, Set<FrameStream>>();
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #receive: PeerReceiver["receiveSnapshot"];

  /**
   * @param receive - Its `chunks` end only after the checksum has been verified. If it settles
   *   early, the remaining data is not sent.
   */
  constructor(logger: Logger, clock: Clock, receive: PeerReceiver["receiveSnapshot"]) {
    this.#clock = clock;
    this.#logger = logger;
    this.#receive = receive;
  }

  /**
   * Sends a snapshot and resolves when the peer has accepted it.
   * @param chunks - Chunks of any size, which the transfer takes ownership of.
   * @throws the error of `chunks`, the reason of `signal`, or an error with the peer's reason.
   */
  async send(
    connection: Connection,
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    signal.throwIfAborted();
    const stream = connection.openStream(snapshotProtocol);
    const frames = new FrameStream(stream, maxFrameBytes);
    const window = new TransferWindow(connection, this.#clock);
    const result = readResult(frames, window).catch((error: unknown) => {
      // The reason may come from the peer, and is printed to logs and terminals.
      const reason = sanitizeText(getErrorMessage(error), maxReasonChars);
      throw new Error(`${connection.peer.name} did not accept the snapshot: ${reason}`);
    });
    const upload = async (): Promise<void> => {
      for await (const frame of encodeSnapshot(message, chunks, window)) {
        window.add(frame.length);
        frames.write(frame);
        if (!(await frames.waitForRoom(window))) return result;
      }
      stream.end();
      return result;
    };
    try {
      await orAborted(Promise.race([result, upload()]), signal);
    } finally {
      window.close();
      stream.reset(0);
      frames.close();
    }
  }

  /** Serves a stream and returns true, if it carries a snapshot and is from a node. */
  acceptStream(stream: Stream, connection: Connection): boolean {
    if (stream.protocol !== snapshotProtocol || connection.peer.nodeId === null) return false;
    stream.widenWindow?.(transferWindowBytes);
    void this.#serve(new FrameStream(stream, maxFrameBytes), connection);
    return true;
  }

  async #serve(frames: FrameStream, connection: Connection): Promise<void> {
    const inbound = this.#inbound.getOrInsertComputed(connection, () => new Set());
    inbound.add(frames);
    try {
      if (inbound.size > maxInboundTransfers)
        throw new Error("The node is overloaded with snapshots from this peer.");
      const header = await readChunk(frames);
      const message = decodeHeader(header, connection.peer.nodeId);
      const data = readData(frames, crc32(header));
      await this.#receive(message.from, message, data);
      frames.write(Uint8Array.of(snapshotResults.accepted));
    } catch (error) {
      this.#logger.warn({ peer: connection.peer.name, error }, "Incoming snapshot rejected");
      const reason = Buffer.from(getErrorMessage(error).slice(0, maxReasonChars));
      frames.write(Uint8Array.of(snapshotResults.rejected, ...reason));
    } finally {
      inbound.delete(frames);
      frames.close();
    }
  }
}

/**
 * Returns the sender's frames of {@link snapshotProtocol}.
 * @param window - Limits the size of each frame.
 */
export async function* encodeSnapshot(
  message: InstallSnapshot,
  chunks: AsyncIterable<Uint8Array>,
  window?: { getWriteBytes(bytes: number): number },
): AsyncGenerator<Uint8Array> {
  const header = Buffer.concat(encodeMessages([message]));
  let checksum = crc32(header);
  yield header;
  for await (const chunk of chunks)
    for (let rest = chunk; rest.length > 0;) {
      const frame = rest.subarray(0, window?.getWriteBytes(maxChunkBytes) ?? maxChunkBytes);
      checksum = crc32(frame, checksum);
      rest = rest.subarray(frame.length);
      yield frame;
    }
  yield new Uint8Array(0);
  yield encodeChecksum(checksum);
}

function encodeChecksum(checksum: number): Buffer {
  const bytes = Buffer.alloc(4);
  writeU32(bytes, 0, checksum);
  return bytes;
}

/** @param from - The sender's ID, as authenticated by its connection. */
function decodeHeader(header: Uint8Array, from: NodeId | null): InstallSnapshot {
  const messages = decodeMessages(header);
  if (typeof messages === "string")
    throw new Error(`Cannot decode the snapshot's message: ${messages}`);
  const [message] = messages;
  if (messages.length !== 1 || message?.type !== "InstallSnapshot")
    throw new Error("The snapshot does not start with exactly one InstallSnapshot message.");
  if (message.from !== from)
    throw new Error(`The snapshot sent by node ${from} claims to be from node ${message.from}.`);
  return message;
}

async function* readData(frames: FrameStream, seed: number): AsyncGenerator<Uint8Array> {
  let checksum = seed;
  for (let chunk = await readChunk(frames); chunk.length > 0; chunk = await readChunk(frames)) {
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  if (!encodeChecksum(checksum).equals(await readChunk(frames)))
    throw new Error("The snapshot's checksum does not match.");
  if ((await frames.read()) !== null) throw new Error("The snapshot has data after its checksum.");
}

/** Reads a frame and acknowledges it. */
async function readChunk(frames: FrameStream): Promise<Uint8Array> {
  await frames.waitForRoom();
  const frame = await frames.read();
  if (frame === null) throw new Error("The stream ended before the end of the snapshot.");
  frames.write(new Uint8Array(0));
  return frame;
}

/**
 * Passes the acknowledgements to `window`, and throws unless the receiver has accepted the
 * snapshot.
 */
async function readResult(frames: FrameStream, window: TransferWindow): Promise<void> {
  let frame = await frames.read();
  for (; frame?.length === 0; frame = await frames.read()) {
    window.confirm();
    frames.wake();
  }
  if (frame === null) throw new Error("The stream ended without a result.");
  if (frame[0] !== snapshotResults.accepted)
    throw new Error(new TextDecoder().decode(frame.subarray(1)));
}
