import { Duplex } from "node:stream";

/** A TCP socket, or the `DuplexSocket` of a custom transport. */
export type RawSocket = Duplex & { readonly bytesRead: number };

/** Calls `advance()` once on each socket that was added, when the event loop has time for it. */
export interface InputQueue {
  /** The most bytes of a whole handshake, or else of one `advance()`. */
  readonly maxBytes: number;
  readonly isHandshake: boolean;
  add(socket: QueuedSocket): void;
  delete(socket: QueuedSocket): void;
}

/**
 * An accepted connection whose input waits for a queue. TLS and HTTP read a plain socket in native
 * code, without any limit, so they are given this stream instead.
 */
export class QueuedSocket extends Duplex {
  readonly tcp: RawSocket;
  /** Called with each chunk once `tcp` has written it. */
  onWritten: ((chunk: Buffer) => void) | null = null;
  #queue: InputQueue | undefined;
  #handshakeBytes = 0;
  #isFull = false;
  readonly #enqueue = (): void => this.#queue?.add(this);

  constructor(tcp: RawSocket, queue: InputQueue) {
    // Input must not collect here, because the reader would then get all of it at once.
    super({ readableHighWaterMark: 1 });
    this.tcp = tcp;
    this.#queue = queue;
    if (tcp.readableLength > 0) this.#enqueue();
    tcp.on("readable", this.#enqueue);
    tcp.on("end", () => this.push(null));
    tcp.on("close", () => {
      // Closing a connection with many streams takes time, so it waits for the queue too.
      if (this.#queue?.isHandshake === false) this.#enqueue();
      // After an orderly end, TLS must first read what has arrived.
      else if (this.#queue !== undefined || !tcp.readableEnded) this.destroy();
    });
  }

  /** Lifts the handshake's limits, once the peer has proved that it has a trusted certificate. */
  open(): void {
    const { tcp } = this;
    this.#queue = undefined;
    tcp.off("readable", this.#enqueue);
    tcp.on("data", (bytes: Buffer) => {
      if (!this.push(bytes)) tcp.pause();
    });
  }

  /** Passes waiting bytes to the reader, which processes them synchronously. */
  advance(): void {
    const { tcp } = this;
    const queue = this.#queue;
    if (queue === undefined) return;
    if (tcp.destroyed) return void this.destroy();
    if (this.#isFull) return;
    const maxBytes = queue.maxBytes - (queue.isHandshake ? this.#handshakeBytes : 0);
    // A read of exactly the buffered size would not report an end that has already arrived.
    const bytes: Buffer | null = tcp.read(tcp.readableLength > maxBytes ? maxBytes : undefined);
    if (bytes === null) return;
    // The reader may free the bytes, which empties them.
    const { length } = bytes;
    this.#handshakeBytes += length;
    this.#isFull = !this.push(bytes);
    if (this.#queue?.isHandshake && length === maxBytes) {
      const problem = `the handshake exceeds ${queue.maxBytes} bytes; shorten the certificate chain`;
      tcp.destroy(new Error(problem));
    } else if (tcp.readableLength > 0) this.#enqueue();
  }

  /** As in `net.Socket`. node:http calls it after the last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    if (this.#queue === undefined) this.tcp.resume();
    else if (this.#isFull) this.#enqueue();
    this.#isFull = false;
  }

  /** Writes all chunks with one system call. A failure closes `tcp`, which reports it. */
  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const last = chunks.at(-1);
    const finish = (error?: Error | null): void => {
      if (!error) for (const { chunk } of chunks) this.onWritten?.(chunk);
      done();
    };
    this.tcp.cork();
    for (const one of chunks) this.tcp.write(one.chunk, one === last ? finish : undefined);
    this.tcp.uncork();
  }

  override _final(done: () => void): void {
    this.tcp.end(() => done());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#queue?.delete(this);
    this.#queue = undefined;
    this.tcp.destroy();
    done(error);
  }
}
