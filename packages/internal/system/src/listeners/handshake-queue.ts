/*
 * Bounds the time that peers without a trusted certificate can take from the event loop.
 *
 * Node.js verifies every signature of a peer's chain, even if the chain is untrusted, and has no
 * option to limit the chain. A crafted RSA certificate takes about 9 ms.
 */
import type { InputQueue, QueuedSocket } from "./queued-socket.ts";

/**
 * After handshakes have run for this long, they pause for as long as they ran. With longer slices,
 * unauthenticated peers could delay a loaded leader's event loop until it transfers its leadership.
 */
const sliceMs = 10;
/**
 * A handshake keeps its place in the queue for this many reads. In a burst, every client would
 * otherwise wait for the first messages of all others, and all could time out. After that it goes
 * to the back, so that peers that trickle bytes cannot stay in front.
 */
const readsPerPlace = 4;

/** Advances the handshakes of one listener one at a time, in at most half of the time. */
export class HandshakeQueue implements InputQueue {
  /** Ten RSA-4096 certificates fit. */
  readonly maxBytes: number = 16 * 1024;
  readonly isHandshake = true;
  /** The connection that TLS is processing. Events of a TLS server do not identify it. */
  current: QueuedSocket | null = null;
  /** The sockets that have input, with their ranks. The oldest has the lowest. */
  readonly #waiting = new Map<QueuedSocket, number>();
  readonly #places = new WeakMap<QueuedSocket, { readonly rank: number; reads: number }>();
  #nextRank = 0;
  #isRunning = false;
  /** How much longer handshakes have run out of order than those that they overtook. */
  #overtakenMs = 0;

  add(socket: QueuedSocket): void {
    if (this.#waiting.has(socket)) return;
    const place = this.#places.getOrInsertComputed(socket, () => ({
      rank: this.#nextRank++,
      reads: 0,
    }));
    this.#waiting.set(socket, ++place.reads > readsPerPlace ? this.#nextRank++ : place.rank);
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
    const [first] = this.#waiting;
    this.#isRunning = first !== undefined;
    if (first === undefined) return;
    // Expensive chains are long, so the shortest handshake goes first. The oldest gets an equal
    // share of the time, or a flood of first messages would keep every handshake from finishing.
    let [oldest, oldestRank] = first;
    let shortest = oldest;
    for (const [socket, rank] of this.#waiting) {
      if (socket.tcp.bytesRead < shortest.tcp.bytesRead) shortest = socket;
      if (rank < oldestRank) [oldest, oldestRank] = [socket, rank];
    }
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
