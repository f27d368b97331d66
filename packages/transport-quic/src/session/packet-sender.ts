import type { HostPort } from "@octopii/common";
import type { EngineConnection, UdpSocket } from "../dependencies.js";
import { isLongHeader } from "../wire/packet.js";

/**
 * Limits the datagrams per connection and turn, so that acknowledgements are read between bursts.
 */
const maxBurstDatagrams = 128;

/** Moves a connection's packets from the engine to the socket. */
export class PacketSender {
  readonly #engine: EngineConnection;
  readonly #socket: UdpSocket;
  readonly #host: string;
  readonly #port: number;

  constructor(engine: EngineConnection, socket: UdpSocket, remote: HostPort) {
    this.#engine = engine;
    this.#socket = socket;
    this.#host = remote.host;
    this.#port = remote.port;
  }

  /** Sends a burst of packets. Returns true if the engine may have more. */
  sendBurst(): boolean {
    for (let sent = 0; sent < maxBurstDatagrams; sent += 1) {
      const buffer = this.#socket.acquire();
      if (buffer === null) return true;
      const length = this.#engine.send(buffer);
      if (length === 0) {
        this.#socket.release(buffer);
        return false;
      }
      this.#socket.send(buffer, length, this.#host, this.#port);
    }
    return true;
  }

  /** Sends one packet if the engine has one, and returns its kind. */
  sendOne(): "nothing" | "handshake" | "application" {
    const buffer = this.#socket.acquire();
    if (buffer === null) return "nothing";
    const length = this.#engine.send(buffer);
    if (length === 0) {
      this.#socket.release(buffer);
      return "nothing";
    }
    const kind = isLongHeader(buffer) ? "handshake" : "application";
    this.#socket.send(buffer, length, this.#host, this.#port);
    return kind;
  }

  /**
   * Sends the remaining packets of a closed connection. Returns a copy of the last one for
   * retransmission, even if the socket is too busy to send it now.
   *   @param datagramBytes - the maximum size of a datagram.
   */
  sendClose(datagramBytes: number): Uint8Array | null {
    let last: Uint8Array | null = null;
    for (let sent = 0; sent < maxBurstDatagrams; sent += 1) {
      const taken = this.#socket.acquire();
      const buffer = taken ?? new Uint8Array(datagramBytes);
      const length = this.#engine.send(buffer);
      if (length > 0) last = buffer.slice(0, length);
      if (taken !== null && length > 0) this.#socket.send(taken, length, this.#host, this.#port);
      else if (taken !== null) this.#socket.release(taken);
      if (length === 0) break;
    }
    return last;
  }
}
