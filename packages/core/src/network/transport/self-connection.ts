import type {
  Connection,
  ConnectionClose,
  ConnectionStats,
  PeerIdentity,
  Scheduler,
  Stream,
  StreamClose,
} from "@octopii/interfaces";

/** `write()` applies back-pressure at this many unread bytes. */
const windowBytes = 1024 * 1024;

/**
 * A node's connection to itself, in memory: `onStream` receives the other end of each stream that
 * it opens. A call to the node itself therefore runs the same RPC code as a remote call. Streams
 * are always bidirectional, and aborting one with `reset()` closes both directions.
 */
export class SelfConnection implements Connection {
  readonly peer: PeerIdentity;
  readonly remoteAddress = "self";
  readonly #closed = Promise.withResolvers<ConnectionClose>();
  readonly closed: Promise<ConnectionClose> = this.#closed.promise;
  onStream: Connection["onStream"] = null;
  isOpen = true;
  readonly #host: StreamHost;

  constructor(peer: PeerIdentity, scheduler: Scheduler) {
    this.peer = peer;
    this.#host = { scheduler, streams: new Set(), writtenBytes: 0 };
  }

  openStream(protocol: string): Stream {
    if (!this.isOpen) throw new Error("The connection is closed.");
    const stream = new SelfStream(protocol, this.#host);
    this.#host.scheduler.nextTurn(() => this.onStream?.(stream.other));
    return stream;
  }

  close(code: number, reason: string): void {
    this.isOpen = false;
    for (const stream of this.#host.streams) stream.abort({ by: "connection", code });
    this.#closed.resolve({ by: "local", code, reason });
  }

  stats(): ConnectionStats {
    const { writtenBytes, streams } = this.#host;
    const openStreams = streams.size;
    return { bytesSent: writtenBytes, bytesReceived: writtenBytes, roundTripMs: 0, openStreams };
  }
}

interface StreamHost {
  readonly scheduler: Scheduler;
  readonly streams: Set<SelfStream>;
  writtenBytes: number;
}

/** One end of a stream. Its callbacks run in a later turn, so that calls cannot starve I/O. */
class SelfStream implements Stream {
  /** Exempts the chunks of this stream from the copies of `readChunk` and `writeChunk`. */
  readonly isOctopiiStream = true;
  readonly protocol: string;
  readonly other: SelfStream;
  onDrain: Stream["onDrain"] = null;
  onReadable: Stream["onReadable"] = null;
  onClose: Stream["onClose"] = null;
  resetCode: number | null = null;
  readonly #host: StreamHost;
  #unread: Uint8Array[] = [];
  #unreadBytes = 0;
  #isSending = true;
  #isReceiving = true;
  #needsDrain = false;
  #isScheduled = false;
  #error: StreamClose["error"] = null;

  constructor(protocol: string, host: StreamHost, other?: SelfStream) {
    this.protocol = protocol;
    this.#host = host;
    this.other = other ?? new SelfStream(protocol, host, this);
    host.streams.add(this);
  }

  get ended(): boolean {
    return this.#isReceiving && !this.other.#isSending && this.#unread.length === 0;
  }

  write(bytes: Uint8Array): boolean {
    if (!this.#isSending) throw new Error("The stream's sending side is closed.");
    const { other } = this;
    // RPC may write a large payload without copying it, and the receiver may modify what it reads.
    other.#unread.push(new Uint8Array(bytes));
    other.#unreadBytes += bytes.length;
    other.#schedule();
    this.#host.writtenBytes += bytes.length;
    this.#needsDrain ||= other.#unreadBytes >= windowBytes;
    return !this.#needsDrain;
  }

  read(): Uint8Array | null {
    const chunk = this.#unread.shift();
    if (chunk === undefined) return null;
    this.#unreadBytes -= chunk.length;
    if (this.other.#needsDrain) this.other.#schedule();
    if (this.ended) this.#schedule();
    return chunk;
  }

  end(): void {
    if (!this.#isSending) return;
    this.#isSending = false;
    this.#schedule();
    this.other.#schedule();
  }

  reset(code: number): void {
    if (!this.#isSending) return;
    this.other.resetCode = code;
    this.other.abort({ by: "reset", code });
    this.abort({ by: "local", code });
  }

  stop(code: number): void {
    if (!this.#isReceiving || this.ended) return;
    this.#stopReceiving({ by: "local", code });
    this.other.#error ??= { by: "stopped", code };
    this.other.end();
  }

  /** Closes both directions of this end. */
  abort(error: StreamClose["error"]): void {
    this.#isSending = false;
    this.#stopReceiving(error);
  }

  #stopReceiving(error: StreamClose["error"]): void {
    this.#error ??= error;
    this.#isReceiving = false;
    this.#unread = [];
    this.#unreadBytes = 0;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#host.scheduler.nextTurn(() => this.#runCallbacks());
  }

  #runCallbacks(): void {
    this.#isScheduled = false;
    if (!this.#host.streams.has(this)) return;
    this.onReadable?.();
    if (this.#needsDrain && this.other.#unreadBytes < windowBytes) {
      this.#needsDrain = false;
      this.onDrain?.();
    }
    if (this.#isSending || (this.#isReceiving && !this.ended)) return;
    this.#host.streams.delete(this);
    this.onClose?.({ error: this.#error });
  }
}
