/*
 * Bounds the time that peers without a trusted certificate can take from the event loop.
 *
 * Node.js verifies every signature of a peer's chain, even if the chain is untrusted, and has no
 * option to limit the chain. A crafted RSA certificate takes about 9 ms. TLS reads a plain socket
 * in native code, out of our reach, so it is given a JavaScript stream instead.
 */
import { Duplex } from "node:stream";

/** The most bytes that a peer may send in its handshake. Ten RSA-4096 certificates fit. */
const maxHandshakeBytes = 16 * 1024;
/** After handshakes have run for this long, they pause for as long as they ran. */
const sliceMs = 10;

/** A TCP socket, or the `DuplexSocket` of a custom transport. */
export type RawSocket = Duplex & { readonly bytesRead: number };

/** An accepted connection as TLS sees it. Until `open()`, its input waits for the queue. */
export class QueuedSocket extends Duplex {
  readonly tcp: RawSocket;
  readonly #enqueue: () => void;
  #remainingBytes = maxHandshakeBytes;
  #isOpen = false;

  constructor(tcp: RawSocket, queue: HandshakeQueue) {
    super();
    this.tcp = tcp;
    this.#enqueue = () => queue.add(this);
    tcp.on("readable", this.#enqueue);
    tcp.on("end", () => this.push(null));
    tcp.on("close", () => {
      queue.delete(this);
      // After an orderly end, TLS must first read what has arrived.
      if (!this.#isOpen || !tcp.readableEnded) this.destroy();
    });
  }

  /** Lifts the limits, once the peer has proved that it has a trusted certificate. */
  open(): void {
    const { tcp } = this;
    this.#isOpen = true;
    tcp.off("readable", this.#enqueue);
    tcp.on("data", (bytes: Buffer) => {
      if (!this.push(bytes)) tcp.pause();
    });
  }

  /** Passes the waiting bytes to TLS, which processes them synchronously. */
  advance(): void {
    // A read of exactly the buffered size would not report an end that has already arrived.
    const size = this.tcp.readableLength > this.#remainingBytes ? this.#remainingBytes : undefined;
    const bytes: Buffer | null = this.tcp.read(size);
    if (bytes === null) return;
    this.#remainingBytes -= bytes.length;
    this.push(bytes);
    if (this.#isOpen || this.#remainingBytes > 0) return;
    const problem = `the handshake exceeds ${maxHandshakeBytes} bytes; shorten the certificate chain`;
    this.tcp.destroy(new Error(problem));
  }

  override _read(): void {
    if (this.#isOpen) this.tcp.resume();
  }

  // TLS writes its records between cork() and uncork(). They bypass this stream's own write queue,
  // which would pass them on one at a time, each with its own system call.

  override cork(): void {
    this.tcp.cork();
  }

  override write(bytes: Buffer, done?: unknown): boolean {
    return this.tcp.write(bytes, done as (error?: Error | null) => void);
  }

  override uncork(): void {
    this.tcp.uncork();
  }

  override _final(done: () => void): void {
    this.tcp.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.tcp.destroy();
    done(error);
  }
}

/** Advances the handshakes of one listener one at a time, in at most half of the time. */
export class HandshakeQueue {
  /** The connection that TLS is processing. Events of a TLS server do not identify it. */
  current: QueuedSocket | null = null;
  readonly #waiting = new Set<QueuedSocket>();
  #isRunning = false;
  /** How much longer handshakes have run out of order than those that they overtook. */
  #overtakenMs = 0;

  add(socket: QueuedSocket): void {
    this.#waiting.add(socket);
    if (this.#isRunning) return;
    this.#isRunning = true;
    setImmediate(() => this.#run(performance.now()));
  }

  delete(socket: QueuedSocket): void {
    this.#waiting.delete(socket);
  }

  #run(startedAtMs: number): void {
    this.current = null;
    const spentMs = performance.now() - startedAtMs;
    if (spentMs >= sliceMs) {
      setTimeout(() => this.#run(performance.now()), spentMs).unref();
      return;
    }
    const [oldest] = this.#waiting;
    this.#isRunning = oldest !== undefined;
    if (oldest === undefined) return;
    // Expensive chains are long, so the shortest handshake goes first. The oldest gets an equal
    // share of the time, or a flood of first messages would keep every handshake from finishing.
    let shortest = oldest;
    for (const socket of this.#waiting)
      if (socket.tcp.bytesRead < shortest.tcp.bytesRead) shortest = socket;
    const next = this.#overtakenMs < sliceMs ? shortest : oldest;
    this.#waiting.delete(next);
    this.current = next;
    next.advance();
    const costMs = performance.now() - startedAtMs - spentMs;
    if (shortest !== oldest) this.#overtakenMs += next === shortest ? costMs : -costMs;
    // TLS reports a failed handshake in a tick that it has just queued, so before this one.
    process.nextTick(() => this.#run(startedAtMs));
  }
}
