import type { Socket } from "node:net";
import { Duplex } from "node:stream";

/** Holds at most about 60 requests or 170 chunks of a body. */
const sliceBytes = 1_024;

/**
 * Passes on one slice of input per event loop turn, from each socket in rotation. node:http would
 * otherwise parse up to 2 MiB from every socket in a single turn, which can take seconds.
 */
export class InputPacer {
  readonly #waiting = new Set<() => void>();
  #isScheduled = false;

  /** Returns the stream to use in place of `socket`. Destroying either destroys the other. */
  wrap(socket: Socket): Duplex {
    let wantsInput = false;
    const feed = (): void => {
      wantsInput = false;
      stream.push(socket.read(Math.min(socket.readableLength, sliceBytes)));
    };
    const poll = (): void => {
      // With an empty buffer, `read(0)` requests more input or emits `end`.
      if (socket.readableLength === 0) socket.read(0);
      else if (wantsInput) this.#enqueue(feed);
    };
    const stream = new Duplex({
      readableHighWaterMark: sliceBytes,
      read: () => {
        wantsInput = true;
        poll();
      },
      write: (chunk, _encoding, done) => void socket.write(chunk, done),
      final: () => socket.destroySoon(),
      destroy: (error, done) => {
        this.#waiting.delete(feed);
        socket.destroy();
        done(error);
      },
    });
    socket.on("readable", poll).on("end", () => stream.push(null));
    socket.on("error", () => stream.destroy()).on("close", () => stream.destroy());
    const { remoteAddress, remotePort } = socket;
    return Object.assign(stream, { remoteAddress, remotePort });
  }

  #enqueue(feed: () => void): void {
    this.#waiting.add(feed);
    if (!this.#isScheduled) setImmediate(this.#runTurn);
    this.#isScheduled = true;
  }

  readonly #runTurn = (): void => {
    const [feed] = this.#waiting;
    this.#isScheduled = feed !== undefined;
    if (feed === undefined) return;
    setImmediate(this.#runTurn);
    this.#waiting.delete(feed);
    feed();
  };
}
