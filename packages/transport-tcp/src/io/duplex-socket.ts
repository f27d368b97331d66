import { Duplex } from "node:stream";
import { checkArgument, getErrorMessage, withMethods } from "@octopii/common";

/** Lets a transport that is based on messages limit their size. */
const maxWriteBytes = 64 * 1024;
const aDuplex = withMethods("a Duplex", "on", "pause", "write", "destroy");

/**
 * Makes the stream of a custom transport behave like a TCP socket. It exists before it is
 * connected, never delivers bytes from inside a write, and always emits `close`.
 */
export class DuplexSocket extends Duplex {
  bytesRead = 0;
  #stream: Duplex | null = null;
  readonly #abort = new AbortController();
  readonly #opened: Promise<void>;

  /** @param open - Returns the stream or a promise of it. Its failure destroys this socket. */
  constructor(open: (signal: AbortSignal) => unknown) {
    super();
    this.#opened = this.#open(open).catch(this.#fail);
    // After the peer has ended its side, a custom stream may stay half-open and never emit `close`.
    // The socket therefore destroys itself, after one turn in which TLS delivers the last bytes.
    this.on("end", () => setImmediate(() => this.destroy()));
  }

  async #open(open: (signal: AbortSignal) => unknown): Promise<void> {
    const result = open(this.#abort.signal);
    // An `error` event without a listener crashes the process, and could occur during an `await`. A
    // stream therefore gets its listener synchronously, and only a promise is awaited.
    const stream = (aDuplex.accepts(result) ? result : await result) as Duplex;
    checkArgument("A custom transport", "stream", stream, aDuplex);
    this.#stream = stream.on("error", this.#fail);
    if (this.destroyed) stream.destroy();
    if (!stream.readable) throw stream.errored ?? new Error("the stream is already closed");
    for (const event of ["end", "close"]) stream.on(event, () => this.push(null));
    stream.resume().on("data", (bytes: Buffer) => {
      this.bytesRead += bytes.length;
      if (!this.push(bytes)) stream.pause();
    });
  }

  readonly #fail = (error: unknown): void => {
    this.destroy(error instanceof Error ? error : new Error(getErrorMessage(error)));
  };

  override _read(): void {
    this.#stream?.resume();
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const write = (): void => {
      let rest = Buffer.concat(chunks.map(({ chunk }) => chunk));
      for (; rest.length > maxWriteBytes; rest = rest.subarray(maxWriteBytes))
        this.#stream?.write(rest.subarray(0, maxWriteBytes));
      this.#stream?.write(rest, done);
    };
    this.#opened.then(write).catch(this.#fail);
  }

  override _final(done: () => void): void {
    this.#stream?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (this.#stream === null) this.#abort.abort();
    else this.#stream.destroy();
    done(error);
  }
}
