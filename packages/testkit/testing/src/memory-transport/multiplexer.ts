import { Slab } from "@octopii/common";
import {
  FramedStreams,
  type FramedStreamsOwner,
  FramedStreamTable,
  type FrameFormat,
  FrameReceiver,
  FrameSender,
  getStreamKind,
  type MultiplexerParts,
} from "@octopii/transport-common";
import { type Frame, frameBytes } from "./frames.ts";
import type { ConnectionLimits } from "./options.ts";

/** The maximum number of bytes that a stream sends per round-robin turn. */
const maxFrameBytes = 16 * 1024;
/** A packet is delivered or lost as a whole. */
const maxPacketBytes = 64 * 1024;
/** The receiver would copy small chunks out of a larger slab. */
const slabBytes = 1024;

/** The streams and flow control of one end of a connection, as in the TCP transport. */
export interface Multiplexer extends MultiplexerParts<Frame> {
  readonly receiver: FrameReceiver<Frame>;
}

/**
 * Creates a multiplexer that already has the peer's limits, which came with the handshake.
 * @param send - Receives each outgoing packet and its size in bytes.
 */
export function createMultiplexer(
  owner: FramedStreamsOwner,
  initiator: boolean,
  { own, peer }: ConnectionLimits,
  send: (packet: readonly Frame[], bytes: number) => void,
): Multiplexer {
  const socket = {
    send(chunks: readonly (Frame | Uint8Array)[], bytes: number): boolean {
      send(createPacket(chunks), bytes);
      return true;
    },
  };
  const table = new UnorderedStreamTable(!initiator, own.maxStreams);
  const sender: FrameSender<Frame> = new FrameSender(
    socket,
    createFormat(),
    maxFrameBytes,
    (stream, isLast) => streams.onSent(stream, isLast),
  );
  const streams = new FramedStreams(owner, table, sender);
  const receiver = new FrameReceiver(owner, { table, sender, streams }, { ...own, maxFrameBytes });
  receiver.hello({ ...peer, maxFrameBytes, streams: peer.maxStreams });
  return { table, sender, streams, receiver };
}

/** Accepts the peer's streams in any order, because the network reorders packets. */
class UnorderedStreamTable extends FramedStreamTable {
  override mayOpen(id: number): boolean {
    return this.toSequence(id) < this.incoming[getStreamKind(id)].announced;
  }
}

function createFormat(): FrameFormat<Frame> {
  // One slab per connection, so that a chunk's `byteOffset` does not depend on other simulations.
  const slab = new Slab(slabBytes);
  const length = frameBytes;
  return {
    headerBytes: frameBytes,
    maxWriteBytes: maxPacketBytes,
    open: (id, protocol) => ({ kind: "open", length, id, protocol }),
    data: (id, size) => ({ kind: "data", length, id, bytes: slab.allocate(size) }),
    end: (id) => ({ kind: "end", length, id }),
    reset: (id, code) => ({ kind: "reset", length, id, code }),
    stop: (id, code) => ({ kind: "stop", length, id, code }),
    streamLimit: (id, limit) => ({ kind: "streamLimit", length, id, limit }),
    connectionLimit: (limit) => ({ kind: "connectionLimit", length, limit }),
    streamCount: (bidirectional, unidirectional) => ({
      kind: "streamCount",
      length,
      bidirectional,
      unidirectional,
    }),
  };
}

/**
 * Copies the chunks that follow each data frame into that frame, so that the reader never shares
 * the writer's memory.
 */
function createPacket(chunks: readonly (Frame | Uint8Array)[]): Frame[] {
  const packet: Frame[] = [];
  let data: Uint8Array | null = null;
  let offset = 0;
  for (const chunk of chunks) {
    if (ArrayBuffer.isView(chunk)) {
      data?.set(chunk, offset);
      offset += chunk.length;
    } else {
      packet.push(chunk);
      data = chunk.kind === "data" ? chunk.bytes : null;
      offset = 0;
    }
  }
  return packet;
}
