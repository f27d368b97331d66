import { randomBytes } from "node:crypto";
import type { Quiche } from "@matrixai/quic/native/quiche.js";
import type { Connection } from "@matrixai/quic/native/types.js";
import type { TlsCredentials } from "@octopii/interfaces";
import { parseSocketAddress } from "@octopii/transport-common";
import type { EngineConnection, EngineError, UdpSocket } from "../src/dependencies.ts";
import { loadNativeEngine } from "../src/io/engine.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";
import { until } from "./support.ts";

export interface RawClientOptions {
  readonly applicationProtocol?: string;
  readonly withoutCertificate?: boolean;
  /** Called with the native connection before its first packet is sent. */
  readonly onNative?: (connection: Connection) => void;
}

/** Loads the binding with a TLS context that has no local certificate. */
async function bareBinding(): Promise<{ readonly default: Quiche }> {
  const quiche = (await import("@matrixai/quic/native/quiche.js")).default;
  const withBoringSslCtx: typeof quiche.Config.withBoringSslCtx = (
    verify,
    allowFail,
    authorities,
  ) => quiche.Config.withBoringSslCtx(verify, allowFail, authorities, null, null);
  return { default: { ...quiche, Config: { withBoringSslCtx } as typeof quiche.Config } };
}

/** Loads the binding and reports each connection that it creates. */
async function watchedBinding(
  onNative: (connection: Connection) => void,
): Promise<{ readonly default: Quiche }> {
  const quiche = (await import("@matrixai/quic/native/quiche.js")).default;
  const connect: typeof quiche.Connection.connect = (...parameters) => {
    const connection = quiche.Connection.connect(...parameters);
    onNative(connection);
    return connection;
  };
  return { default: { ...quiche, Connection: { connect } as typeof quiche.Connection } };
}

/** A QUIC client without the session logic, for sending arbitrary stream data. */
export class RawClient {
  readonly engine: EngineConnection;
  readonly #socket: UdpSocket;
  readonly #host: string;
  readonly #port: number;
  readonly #timer: NodeJS.Timeout;

  private constructor(engine: EngineConnection, socket: UdpSocket, host: string, port: number) {
    this.engine = engine;
    this.#socket = socket;
    this.#host = host;
    this.#port = port;
    this.#timer = setInterval(() => {
      engine.onTimeout();
      this.pump();
    }, 5);
  }

  /** Starts the handshake. */
  static async start(
    address: string,
    credentials: TlsCredentials,
    options: RawClientOptions = {},
  ): Promise<RawClient> {
    const { applicationProtocol = "octopii/1", withoutCertificate = false, onNative } = options;
    const { host, port } = parseSocketAddress(address, 1);
    const binding = withoutCertificate ? bareBinding : onNative && (() => watchedBinding(onNative));
    const context = (await loadNativeEngine(binding)).createContext({
      ...credentials,
      applicationProtocols: [applicationProtocol],
      idleTimeoutMs: 10_000,
      streamWindowBytes: 65_536,
      connectionWindowBytes: 1_048_576,
      keyLogFile: null,
    });
    const engine = context.connect("node.octopii.internal", randomBytes(16), 1_350);
    const socket = await nodeUdpSockets.open({
      host: "127.0.0.1",
      port: 0,
      family: 4,
      datagramBytes: 1_350,
      systemBufferBytes: 65_536,
      onDatagram: (datagram) => {
        engine.receive(datagram);
        client.pump();
      },
    });
    const client = new RawClient(engine, socket, host, port);
    client.pump();
    return client;
  }

  /** Like {@link start}, but waits for the handshake to complete. */
  static async open(address: string, credentials: TlsCredentials): Promise<RawClient> {
    const client = await RawClient.start(address, credentials);
    await until(() => client.engine.isEstablished());
    return client;
  }

  /** Sends bytes on a stream. */
  send(id: number, bytes: readonly number[], fin = false): void {
    this.engine.streamSend(id, Uint8Array.from(bytes), fin);
    this.pump();
  }

  pump(): void {
    for (;;) {
      const buffer = this.#socket.acquire();
      if (buffer === null) return;
      const length = this.engine.send(buffer);
      if (length === 0) {
        this.#socket.release(buffer);
        return;
      }
      this.#socket.send(buffer, length, this.#host, this.#port);
    }
  }

  /** Waits for the server to close the connection and returns its error. */
  async closed(): Promise<EngineError> {
    await until(() => this.engine.peerError() !== null);
    const error = this.engine.peerError();
    if (error === null) throw new Error("not closed");
    return error;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#socket.close();
  }
}
