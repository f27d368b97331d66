import type { Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import type { TlsCredentials } from "@octopii/interfaces";
import { parseSocketAddress } from "@octopii/transport-common";
import { encodeHeader, encodeHello, frameHeaderBytes, type Hello } from "../src/wire/frame.ts";
import { type FrameHandler, FrameReader, type FrameReaderOwner } from "../src/wire/frame-reader.ts";
import { until } from "./support.ts";

const goodHello: Hello = {
  maxFrameBytes: 65_536,
  streamWindowBytes: 65_536,
  connectionWindowBytes: 1_048_576,
  streams: 10,
};

/** Splits the address of a listener into host and port. */
export const parseTarget = (address: string) => parseSocketAddress(address, 1);

/** Encodes a frame with an arbitrary header and payload. */
export function frame(
  type: number,
  id: number,
  payload: readonly number[],
  length: number = payload.length,
): Uint8Array {
  const out = new Uint8Array(frameHeaderBytes + payload.length);
  out.set(encodeHeader(type, id, length));
  out.set(payload, frameHeaderBytes);
  return out;
}

/** A TLS client without the session logic, for sending arbitrary frames. */
export class RawPeer {
  readonly socket: TLSSocket;
  /** The types of the frames received. */
  readonly frames: string[] = [];
  bytesReceived = 0;
  closed: { readonly code: number; readonly reason: string } | null = null;

  private constructor(socket: TLSSocket) {
    this.socket = socket;
    const handler = this.#handler();
    const reader = new FrameReader(handler, handler);
    socket.on("error", () => undefined);
    socket.on("data", (bytes: Uint8Array) => void reader.push(bytes));
  }

  /** @param tcp - an existing TCP connection to `address`. */
  static async open(
    address: string,
    { certificate, privateKey, authorities }: TlsCredentials,
    tcp?: Socket,
  ): Promise<RawPeer> {
    const { host, port } = parseTarget(address);
    const socket = connect({
      ...(tcp === undefined ? { host, port } : { socket: tcp }),
      cert: certificate,
      key: privateKey,
      ca: authorities,
      servername: "node.octopii.internal",
      ALPNProtocols: ["octopii-tcp/1"],
    });
    const peer = new RawPeer(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once("secureConnect", resolve);
      socket.once("error", reject);
    });
    return peer;
  }

  /** Like {@link open}, but also exchanges hello frames. */
  static async handshake(
    address: string,
    credentials: TlsCredentials,
    hello: Partial<Hello> = {},
    tcp?: Socket,
  ): Promise<RawPeer> {
    const peer = await RawPeer.open(address, credentials, tcp);
    peer.send(encodeHello({ ...goodHello, ...hello }));
    await until(() => peer.frames.includes("hello"));
    return peer;
  }

  send(...frames: readonly Uint8Array[]): void {
    for (const bytes of frames) this.socket.write(bytes);
  }

  /** Waits for a close frame and returns its contents. */
  async close(): Promise<{ readonly code: number; readonly reason: string }> {
    await until(() => this.closed !== null);
    if (this.closed === null) throw new Error("not closed");
    return this.closed;
  }

  destroy(): void {
    this.socket.destroy();
  }

  #handler(): FrameHandler & FrameReaderOwner {
    const note = (name: string) => () => {
      this.frames.push(name);
      return null;
    };
    return {
      isClosingOrClosed: false,
      onHello: note("hello"),
      open: note("open"),
      dataBegins: note("data"),
      data: (_id, bytes) => {
        this.bytesReceived += bytes.length;
      },
      end: note("end"),
      reset: note("reset"),
      stop: note("stop"),
      streamLimit: note("streamLimit"),
      connectionLimit: note("connectionLimit"),
      streamCount: note("streamCount"),
      onPing: note("ping"),
      onPong: note("pong"),
      onRemoteClose: (code, reason) => {
        this.closed = { code, reason };
      },
    };
  }
}
