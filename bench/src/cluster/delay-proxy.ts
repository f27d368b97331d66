import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { findFreePort } from "./cluster.js";

/** Timers count whole milliseconds, so the two directions differ. */
const outboundMs = 2;
const returnMs = 3;
const host = "127.0.0.1";

/** Forwards TCP and UDP on loopback, and adds 5 ms to each round trip. */
export class DelayProxy {
  readonly #sockets: { close(): void }[] = [];
  #isClosed = false;

  /** Returns a new port that forwards to `target`. */
  async route(target: number): Promise<number> {
    const port = await findFreePort();
    const server = createServer({ noDelay: true }, (caller) => {
      const callee = connect({ host, port: target, noDelay: true });
      forwardStream(caller, callee, outboundMs);
      forwardStream(callee, caller, returnMs);
    });
    this.#sockets.push(server);
    await once(server.listen(port, host), "listening");
    await once(this.#forwardDatagrams(target).bind(port, host), "listening");
    return port;
  }

  /** Open TCP connections end when their members exit. */
  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.close();
  }

  #forwardDatagrams(target: number): UdpSocket {
    const relays = new Map<number, UdpSocket>();
    const front = this.#createUdpSocket().on("message", (datagram, { port: caller }) => {
      const relay =
        relays.get(caller) ??
        this.#createUdpSocket().on("message", (reply) =>
          this.#send(front, reply, caller, returnMs),
        );
      relays.set(caller, relay);
      this.#send(relay, datagram, target, outboundMs);
    });
    return front;
  }

  #createUdpSocket(): UdpSocket {
    const socket = createSocket({ type: "udp4", recvBufferSize: 4 * 1_024 * 1_024 });
    this.#sockets.push(socket);
    return socket;
  }

  #send(socket: UdpSocket, datagram: Buffer, port: number, delayMs: number): void {
    setTimeout(() => {
      if (!this.#isClosed) socket.send(datagram, port, host);
    }, delayMs);
  }
}

function forwardStream(from: Socket, to: Socket, delayMs: number): void {
  from.on("data", (chunk) => setTimeout(() => to.write(chunk), delayMs));
  from.on("close", () => setTimeout(() => to.destroy(), delayMs));
  // A `close` event follows each error.
  from.on("error", () => undefined);
}
