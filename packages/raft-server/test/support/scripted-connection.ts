import type { Connection, ConnectionClose, PeerIdentity, Stream } from "@octopii/interfaces";
import { KnownPeers } from "../../src/network/peers/known-peers.ts";

const kinds = ["hello", "accept", "yield", "probe", "clusterIdMismatch"] as const;

/** Encodes a handshake message of the `octopii/link/1` protocol. */
export function encodeHandshakeBytes(
  kind: (typeof kinds)[number],
  incarnation: number,
  helloCount: number,
  storageId = 0,
  clusterId = 0,
): Uint8Array {
  const bytes = new Uint8Array(46);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, kinds.indexOf(kind));
  for (const [at, word] of [incarnation, helloCount, clusterId].entries())
    view.setUint32(1 + 4 * at, word);
  view.setBigUint64(21, BigInt(storageId));
  return bytes;
}

/** Creates an empty {@link KnownPeers} that persists nothing. */
export const createEmptyKnownPeers = (): KnownPeers =>
  new KnownPeers([], {
    getIdentity: () => ({
      storageId: 0,
      clusterId: 0,
      membersHash: 0,
      stateMachineHash: 0,
      hasHistory: false,
    }),
    getBootstrapStorageId: () => 0,
    onReport: () => undefined,
    onRestoringPeerRejected: () => undefined,
    save: () => undefined,
  });

/** A stream whose remote end is controlled by the test. */
export class ScriptedStream implements Stream {
  readonly protocol = "octopii/link/1";
  readonly written: Uint8Array[] = [];
  /** The calls of `end`, `reset` and `stop`, with their codes. */
  readonly terminations: string[] = [];
  ended = false;
  resetCode: number | null = null;
  onDrain: (() => void) | null = null;
  onReadable: (() => void) | null = null;
  onClose: Stream["onClose"] = null;
  readonly #incoming: Uint8Array[] = [];

  /** Delivers bytes from the remote end, and ends that direction unless `isLast` is false. */
  deliver(bytes: Uint8Array, isLast = true): void {
    this.#incoming.push(bytes);
    queueMicrotask(() => {
      this.ended = isLast;
      this.onReadable?.();
    });
  }

  break(): void {
    this.onClose?.({ error: { by: "connection", code: 0 } });
  }

  write(bytes: Uint8Array): boolean {
    this.written.push(bytes);
    return true;
  }

  read(): Uint8Array | null {
    return this.#incoming.shift() ?? null;
  }

  end(): void {
    this.terminations.push("end");
  }

  reset(code: number): void {
    this.terminations.push(`reset ${code}`);
  }

  stop(code: number): void {
    this.terminations.push(`stop ${code}`);
  }
}

/**
 * A connection to a fake peer, which replies to a hello with `response`, or never if that is null.
 */
export class ScriptedConnection implements Connection {
  readonly peer: PeerIdentity;
  readonly remoteAddress = "10.0.0.2:7001";
  readonly streams: ScriptedStream[] = [];
  /** The calls of `close` by the local side. */
  readonly closes: { readonly code: number; readonly reason: string }[] = [];
  readonly closed: Promise<ConnectionClose>;
  onStream: Connection["onStream"] = null;
  readonly #response: Uint8Array | null;
  #end: (close: ConnectionClose) => void = () => undefined;

  constructor(peer: PeerIdentity, response: Uint8Array | null) {
    this.peer = peer;
    this.#response = response;
    this.closed = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  openStream(): Stream {
    const stream = new ScriptedStream();
    this.streams.push(stream);
    if (this.#response !== null) stream.deliver(this.#response);
    return stream;
  }

  close(code: number, reason: string): void {
    this.closes.push({ code, reason });
    this.disconnect({ by: "local", code, reason });
  }

  disconnect(close: ConnectionClose): void {
    this.#end(close);
  }

  stats() {
    return { bytesSent: 0, bytesReceived: 0, roundTripMs: null, openStreams: 0 };
  }
}

export async function drainMicrotasks(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}
