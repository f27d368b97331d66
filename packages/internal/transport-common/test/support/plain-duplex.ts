import { Duplex } from "node:stream";
import type { DuplexListenOptions, DuplexTransport } from "@octopii/interfaces";

/** Two connected streams at their least helpful: they deliver synchronously and emit no `close`. */
export function createDuplexPair(isCut = () => false): [Duplex, Duplex] {
  const create = (other: 0 | 1): Duplex => {
    const send = (bytes: Buffer | null, done: () => void): void => {
      if (bytes !== null && bytes.length > 64 * 1024) throw new Error("The write exceeds 64 KiB.");
      if (!isCut()) pair[other].push(bytes);
      done();
    };
    return new Duplex({
      emitClose: false,
      read: () => undefined,
      write: (bytes, _encoding, done) => send(bytes, done),
      final: (done) => send(null, done),
      destroy: (error, done) => send(null, () => done(error)),
    });
  };
  const pair: [Duplex, Duplex] = [create(1), create(0)];
  return pair;
}

/** A custom transport within this process. A dial to the host `silent` never settles. */
export class PlainDuplexTransport implements DuplexTransport {
  readonly listeners = new Map<number, DuplexListenOptions["accept"]>();
  isCut = false;
  #nextPort = 1;

  async dial({ host, port }: { host: string; port: number }): Promise<Duplex> {
    if (host === "silent") return new Promise(() => undefined);
    const accept = this.listeners.get(port);
    if (!accept) throw Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
    const [near, far] = createDuplexPair(() => this.isCut);
    accept(far);
    return near;
  }

  async listen({ host, port: wanted, accept }: DuplexListenOptions) {
    const port = wanted || this.#nextPort++;
    if (this.listeners.has(port)) throw Object.assign(new Error("in use"), { code: "EADDRINUSE" });
    this.listeners.set(port, accept);
    return { host, port, close: () => void this.listeners.delete(port) };
  }
}
