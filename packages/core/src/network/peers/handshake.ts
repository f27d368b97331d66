import type { Connection, Stream } from "@octopii/interfaces";
import type { StorageIdentity } from "../../types/storage-identity.js";
import type { HandshakeError } from "./known-peers.js";

/** Names the stream by which a member that dialed another agrees with it on the connection that both are to use. Its name is its version. */
export const linkProtocol = "octopii/link/1";

/**
 * What is said on that stream, once in each direction.
 * - `hello`: the dialer asks for its connection to be the one between the two.
 * - `accept`: it is; the answerer has no other, and takes back what hellos it has sent itself.
 * - `yield`: it is not; there is another, or there will be in a moment, because the answerer's own hello goes before this one.
 * - An {@link HandshakeError}: it is not, and none will be.
 */
export interface Handshake extends StorageIdentity {
  readonly kind: "hello" | "accept" | "yield" | HandshakeError;
  /** Drawn when a node starts, so that the counts of two lives are not taken for one. */
  readonly life: number;
  /** How many hellos the sender has sent to this peer in this life; of a hello, its own number. */
  readonly hellos: number;
}

const kinds = ["hello", "accept", "yield", "storageIdMismatch", "clusterIdMismatch"] as const;
const greetingBytes = 18;
const blankFlag = 1;
const founderFlag = 2;
/** Stream codes: what came is no greeting; nobody waits for one any more. */
const malformed = 1;
const givenUp = 2;

function encode({
  kind,
  life,
  hellos,
  storageId,
  clusterId,
  isInitialMember,
  isLogEmpty,
}: Handshake): Uint8Array {
  const bytes = new Uint8Array(greetingBytes);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, kinds.indexOf(kind));
  view.setUint32(1, life);
  view.setUint32(5, hellos);
  view.setUint32(9, storageId);
  view.setUint32(13, clusterId);
  view.setUint8(17, (isLogEmpty ? blankFlag : 0) | (isInitialMember ? founderFlag : 0));
  return bytes;
}

function decode(bytes: Uint8Array): Handshake | null {
  const view = new DataView(bytes.buffer);
  const kind = kinds[view.getUint8(0)];
  if (kind === undefined) return null;
  const [life, hellos, storageId, clusterId] = [1, 5, 9, 13].map((at) => view.getUint32(at)) as [
    number,
    number,
    number,
    number,
  ];
  const flags = view.getUint8(17);
  return {
    kind,
    life,
    hellos,
    storageId,
    clusterId,
    isInitialMember: (flags & founderFlag) !== 0,
    isLogEmpty: (flags & blankFlag) !== 0,
  };
}

/** Reads the one greeting of a stream, and no more. Calls `onRead` once: with null where the stream is over, or has held something else. */
function read(stream: Stream, onRead: (greeting: Handshake | null) => void): void {
  const bytes = new Uint8Array(greetingBytes);
  let filled = 0;
  const over = (greeting: Handshake | null): void => {
    stream.onReadable = null;
    stream.onClose = null;
    if (!stream.ended) stream.stop(givenUp);
    onRead(greeting);
  };
  stream.onClose = () => over(null);
  stream.onReadable = () => {
    for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) {
      if (filled + chunk.length > greetingBytes) return over(null);
      bytes.set(chunk, filled);
      filled += chunk.length;
    }
    if (filled === greetingBytes) over(decode(bytes));
    else if (stream.ended || stream.resetCode !== null) over(null);
  };
}

/**
 * Says hello on a connection that we dialed.
 * @param onAnswer - called once, with null where no answer can come any more; not after the returned function was called.
 * @returns gives the wait for the answer up. @throws what the connection throws if it is closed already.
 */
export function sendHandshake(
  connection: Connection,
  hello: Handshake,
  onAnswer: (answer: Handshake | null) => void,
): () => void {
  const stream = connection.openStream(linkProtocol);
  stream.write(encode(hello));
  stream.end();
  read(stream, (answer) => onAnswer(answer?.kind === "hello" ? null : answer));
  return () => {
    stream.onReadable = null;
    stream.onClose = null;
    stream.reset(givenUp);
    stream.stop(givenUp);
  };
}

/** Takes a stream that a peer opened for {@link linkProtocol}. @param answer - gives the answer to its hello; called once at most. */
export function acceptHandshake(stream: Stream, answer: (hello: Handshake) => Handshake): void {
  read(stream, (hello) => {
    if (hello?.kind !== "hello") return stream.reset(malformed);
    const words = encode(answer(hello));
    try {
      stream.write(words);
    } catch {
      // The peer does not wait for it any more: it closed the connection, or gave the stream up.
    }
    stream.end();
  });
}
