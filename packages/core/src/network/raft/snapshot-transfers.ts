import { createHash, type Hash } from "node:crypto";
import { getErrorMessage, sanitizeText } from "@octopii/common";
import type { Connection, Logger, NodeId, Stream } from "@octopii/interfaces";
import {
  decodeMessages,
  encodeMessages,
  type InstallSnapshot,
  type PeerReceiver,
} from "@octopii/raft";
import {
  bytesCodec,
  createRpc,
  defineStream,
  isRpcError,
  type Rpc,
  type RpcClient,
  type RpcContext,
  RpcError,
  type StreamMethod,
  voidCodec,
} from "@octopii/rpc";
import type { BaseDependencies } from "../../types/base-dependencies.js";

/** The protocol name and version of the RPC streams that carry snapshots. */
export const snapshotProtocol = "octopii/raft-snapshot/1";

/**
 * Installs a snapshot. The requests are the encoded `InstallSnapshot` message, the data in
 * non-empty chunks, an empty chunk, and the SHA-256 of all of these. The response means that the
 * snapshot is stored or not needed.
 */
export const installSnapshotMethod: StreamMethod<Uint8Array, void> = defineStream(
  "octopii.install-snapshot",
  { request: bytesCodec, response: voidCodec, cancelOnClose: true },
);

const maxChunkBytes = 64 * 1024;
/** Larger than a chunk, and than a message with the maximum number of members. */
const maxFrameBytes = 128 * 1024;
/** A leader sends one snapshot at a time, but a cancelled one may still be ending. */
const maxInboundCalls = 2;
const maxReasonChars = 512;

/**
 * Sends and receives snapshots as streaming RPC calls, at the receiver's pace.
 *
 * The calls use an RPC endpoint of their own, and therefore their own transport stream and memory
 * budget. Other calls between members never queue behind a snapshot, and clients that overload a
 * node cannot keep it from catching up.
 */
export class SnapshotTransfers {
  readonly #rpc: Rpc;
  readonly #clients = new WeakMap<Connection, RpcClient>();
  readonly #logger: Logger;
  readonly #receive: PeerReceiver["receiveSnapshot"];

  /**
   * @param receive - Its `chunks` end only after the checksum has been verified. If it settles
   *   early, the remaining data is not sent.
   */
  constructor(
    { clock, scheduler, logger }: BaseDependencies,
    receive: PeerReceiver["receiveSnapshot"],
  ) {
    this.#logger = logger;
    this.#receive = receive;
    this.#rpc = createRpc(
      { clock, scheduler, logger, protocol: snapshotProtocol },
      { maxFrameBytes, maxInboundCalls },
    );
    this.#rpc.router.handleStream(installSnapshotMethod, (requests, context) =>
      this.#serve(requests[Symbol.asyncIterator](), context),
    );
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
    const client = this.#clients.get(connection) ?? this.#rpc.client(connection);
    this.#clients.set(connection, client);
    const requests = encodeSnapshot(message, chunks);
    try {
      for await (const _ of client.stream(installSnapshotMethod, requests, { signal }));
    } catch (error) {
      if (!isRpcError(error)) throw error;
      if (error.status === "CANCELLED" && error.cause !== undefined) throw error.cause;
      // The reason may come from the peer, and is printed to logs and terminals.
      const reason = sanitizeText(error.message, maxReasonChars);
      throw new Error(`${connection.peer.name} did not accept the snapshot: ${reason}`);
    }
  }

  /** Serves a stream and returns true, if it uses {@link snapshotProtocol} and is from a node. */
  acceptStream(stream: Stream, connection: Connection): boolean {
    return connection.peer.nodeId !== null && this.#rpc.acceptStream(stream, connection);
  }

  async *#serve(requests: AsyncIterator<Uint8Array>, { peer }: RpcContext): AsyncGenerator<void> {
    try {
      const header = await readChunk(requests);
      const message = decodeHeader(header, peer.nodeId);
      const data = readData(requests, createHash("sha256").update(header));
      await this.#receive(message.from, message, data);
    } catch (error) {
      this.#logger.warn({ peer: peer.name, error }, "Incoming snapshot rejected");
      throw new RpcError("ABORTED", getErrorMessage(error));
    }
    yield;
  }
}

/** Returns the requests of {@link installSnapshotMethod}. */
export async function* encodeSnapshot(
  message: InstallSnapshot,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const header = Buffer.concat(encodeMessages([message]));
  const hash = createHash("sha256").update(header);
  yield header;
  for await (const chunk of chunks) {
    hash.update(chunk);
    for (let at = 0; at < chunk.length; at += maxChunkBytes)
      yield chunk.subarray(at, at + maxChunkBytes);
  }
  yield new Uint8Array(0);
  yield hash.digest();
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

async function* readData(
  requests: AsyncIterator<Uint8Array>,
  hash: Hash,
): AsyncGenerator<Uint8Array> {
  for (let chunk = await readChunk(requests); chunk.length > 0; chunk = await readChunk(requests)) {
    hash.update(chunk);
    yield chunk;
  }
  if (!hash.digest().equals(await readChunk(requests)))
    throw new Error("The snapshot's checksum does not match.");
  if ((await requests.next()).done !== true)
    throw new Error("The snapshot has data after its checksum.");
}

async function readChunk(requests: AsyncIterator<Uint8Array>): Promise<Uint8Array> {
  const next = await requests.next();
  if (next.done === true) throw new Error("The stream ended before the end of the snapshot.");
  return next.value;
}
