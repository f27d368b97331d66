/**
 * A complete transport that multiplexes streams over plain TCP. It is INSECURE: it encrypts nothing
 * and accepts any identity that a peer claims. Use it to learn the transport contract, or on a
 * network that is secured by other means.
 */

import {
  type AddressInfo,
  createServer,
  connect as netConnect,
  type Server,
  type Socket,
} from "node:net";
import type * as octopii from "@octopii/interfaces";
import {
  checkCode,
  createError,
  headerBytes,
  kinds,
  later,
  maxFrameBytes,
  uint32,
} from "./protocol.js";
import { LinkStream } from "./stream.js";

export interface InsecureTransportOptions {
  /** The identity that this side claims. */
  readonly identity: octopii.PeerIdentity;
  /**
   * Decides whether to accept a peer's claimed, unverified identity. Default: accept any peer of
   * the same cluster.
   */
  readonly insecureIdentify?: (claimed: octopii.PeerIdentity) => octopii.Identification;
  /**
   * How long a peer may send nothing before the connection is closed. Also limits the handshake.
   * Default: 5,000.
   */
  readonly idleTimeoutMs?: number;
}

const version = 1;
const maxStreams = 4_096;
const keepAlivesPerTimeout = 3;
const errorCode = 0xffff_ffff;
type Settings = Required<InsecureTransportOptions>;

/** A promise with its `resolve` and `reject` functions. */
class Deferred<Value> {
  resolve: (value: Value) => void = () => undefined;
  reject: (error: unknown) => void = () => undefined;
  readonly promise = new Promise<Value>((resolve, reject) =>
    Object.assign(this, { resolve, reject }),
  );
}

export const createInsecureTransport = (options: InsecureTransportOptions): octopii.Transport =>
  new InsecureTransport(options);

class InsecureTransport implements octopii.Transport {
  readonly #settings: Settings;
  readonly #servers = new Set<Server>();
  readonly #links = new Set<Link>();
  #closing: Promise<void> | null = null;

  constructor({ identity, insecureIdentify, idleTimeoutMs = 5_000 }: InsecureTransportOptions) {
    this.#settings = {
      identity,
      insecureIdentify: insecureIdentify ?? ((claimed) => sameCluster(claimed, identity)),
      idleTimeoutMs,
    };
  }

  async listen({ address, onConnection }: octopii.ListenOptions): Promise<octopii.Listener> {
    if (this.#closing !== null)
      throw createError("OCTOPII_TRANSPORT_CLOSED", "The transport is closed. Create a new one.");
    const server = createServer({ noDelay: true }, (socket) => {
      const link = this.#link(socket, false);
      // The listener sees a connection only after a successful handshake.
      link.onOpen = () => onConnection(link);
    });
    server.maxConnections = 1_024;
    const { host, port } = parseAddress(address);
    await new Promise<void>((resolve, reject) => {
      server.on("error", (cause) => {
        const isInUse = (cause as NodeJS.ErrnoException).code === "EADDRINUSE";
        const code = isInUse
          ? "OCTOPII_TRANSPORT_ADDRESS_IN_USE"
          : "OCTOPII_TRANSPORT_INVALID_CONFIGURATION";
        reject(createError(code, `Cannot listen on ${address}.`, { cause }));
      });
      server.listen(port, host, resolve);
    });
    this.#servers.add(server);
    return {
      address: `${host}:${(server.address() as AddressInfo).port}`,
      close: async () => void server.close(),
    };
  }

  async connect(
    address: string,
    { signal, timeoutMs = this.#settings.idleTimeoutMs }: octopii.ConnectOptions = {},
  ): Promise<octopii.Connection> {
    if (this.#closing !== null)
      throw createError("OCTOPII_TRANSPORT_CLOSED", "The transport is closed. Create a new one.");
    signal?.throwIfAborted();
    const link = this.#link(netConnect({ ...parseAddress(address), noDelay: true }), true);
    const onAbort = (): void => link.fail(signal?.reason);
    // `setTimeout` fires immediately for delays that overflow 32 bits.
    const waitMs = Math.min(timeoutMs, 2 ** 31 - 1);
    const timer = setTimeout(
      () =>
        link.fail(
          createError(
            "OCTOPII_TRANSPORT_UNREACHABLE",
            `${address} did not respond within ${waitMs} ms.`,
          ),
        ),
      waitMs,
    );
    signal?.addEventListener("abort", onAbort, { once: true });
    await link.ready.finally(() => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
    });
    return link;
  }

  close(): Promise<void> {
    for (const server of this.#servers) server.close();
    const gone = [...this.#links].map((link) => link.socketClosed);
    for (const link of this.#links) link.close(0, "the transport was closed");
    this.#closing ??= Promise.all(gone).then(() => undefined);
    return this.#closing;
  }

  #link(socket: Socket, isDialer: boolean): Link {
    const link = new Link(socket, isDialer, this.#settings);
    this.#links.add(link);
    void link.socketClosed.then(() => this.#links.delete(link));
    if (this.#closing !== null) link.close(0, "the transport was closed");
    return link;
  }
}

/** One connection: a socket, its handshake, and its streams. */
class Link implements octopii.Connection {
  peer: octopii.PeerIdentity = { name: "unidentified", cluster: null, nodeId: null };
  readonly remoteAddress: string;
  onStream: ((stream: octopii.Stream) => void) | null = null;
  onOpen: (() => void) | null = null;
  readonly #closed = new Deferred<octopii.ConnectionClose>();
  readonly #ready = new Deferred<void>();
  readonly closed = this.#closed.promise;
  /** Resolves when both sides have accepted each other. Rejects if the handshake fails. */
  readonly ready = this.#ready.promise;
  /** Resolves when the socket has closed. */
  readonly socketClosed: Promise<unknown>;
  readonly #socket: Socket;
  readonly #isDialer: boolean;
  readonly #settings: Settings;
  readonly streams = new Map<number, LinkStream>();
  readonly #keepAliveTimer: NodeJS.Timeout;
  readonly #handshakeTimer: NodeJS.Timeout;
  #state: "handshake" | "open" | "closed" = "handshake";
  #nextId: number;
  #lastPeerId = 0;
  #rest: Buffer = Buffer.alloc(0);
  /** Silence is counted in intervals, so that a stall of this process is not blamed on the peer. */
  #silentIntervals = 0;

  constructor(socket: Socket, isDialer: boolean, settings: Settings) {
    this.#socket = socket;
    this.#isDialer = isDialer;
    this.#settings = settings;
    // The dialer's streams have odd IDs and the acceptor's have even IDs.
    this.#nextId = isDialer ? 1 : 2;
    this.remoteAddress = `${socket.remoteAddress ?? "dialed"}:${socket.remotePort ?? 0}`;
    this.ready.catch(() => undefined);
    this.socketClosed = new Promise((resolve) => socket.once("close", resolve));
    socket.on("data", (chunk: Buffer) => this.#handleChunk(chunk));
    socket.on("error", (error) => this.#handleSocketError(error.message, error));
    socket.on("close", () => this.#handleSocketError("the peer closed the socket"));
    this.#handshakeTimer = setTimeout(
      () => this.fail(createError("OCTOPII_TRANSPORT_UNREACHABLE", "The handshake timed out.")),
      settings.idleTimeoutMs,
    );
    this.#keepAliveTimer = setInterval(
      () => this.#keepAlive(),
      settings.idleTimeoutMs / keepAlivesPerTimeout,
    );
    if (isDialer) this.send(kinds.hello, version, encode(settings.identity));
  }

  openStream(
    protocol: string,
    { unidirectional = false }: octopii.OpenStreamOptions = {},
  ): octopii.Stream {
    if (!/^[\x20-\x7e]{1,64}$/.test(protocol))
      throw new RangeError("The protocol name must be 1 to 64 printable ASCII characters.");
    if (this.#state !== "open")
      throw createError("OCTOPII_TRANSPORT_CLOSED", "The connection is closed.");
    if (this.streams.size >= maxStreams)
      throw createError(
        "OCTOPII_TRANSPORT_LIMIT_EXCEEDED",
        `The limit of ${maxStreams} open streams is reached.`,
      );
    const stream = new LinkStream(this, this.#nextId, protocol, {
      writes: true,
      reads: !unidirectional,
    });
    this.#nextId += 2;
    this.streams.set(stream.id, stream);
    this.send(
      kinds.open,
      stream.id,
      Buffer.concat([Buffer.from([unidirectional ? 1 : 0]), Buffer.from(protocol)]),
    );
    return stream;
  }

  close(code: number, reason: string): void {
    checkCode(code);
    if (this.#state === "closed") return;
    if (this.#state === "open")
      this.send(
        kinds.close,
        0,
        Buffer.concat([uint32(code), Buffer.from(reason).subarray(0, 512)]),
      );
    this.#ready.reject(
      createError("OCTOPII_TRANSPORT_CLOSED", `The connection was closed: ${reason}.`),
    );
    this.#end({ by: "local", code, reason });
  }

  stats(): octopii.ConnectionStats {
    const { bytesWritten, bytesRead } = this.#socket;
    return {
      bytesSent: bytesWritten,
      bytesReceived: bytesRead,
      roundTripMs: null,
      openStreams: this.streams.size,
    };
  }

  /** Fails the handshake, if it is still in progress. */
  fail(error: unknown): void {
    if (this.#state !== "handshake") return;
    this.#ready.reject(error);
    this.#end({ by: "error", code: errorCode, reason: String(error) });
  }

  forget({ id }: LinkStream): void {
    this.streams.delete(id);
  }

  send(kind: number, stream: number, payload: Uint8Array = Buffer.alloc(0)): void {
    if (this.#state === "closed") return;
    // Coalesces all frames written in this tick.
    this.#socket.cork();
    this.#socket.write(
      Buffer.concat([Buffer.from([kind]), uint32(stream), uint32(payload.length)]),
    );
    if (payload.length > 0) this.#socket.write(payload);
    process.nextTick(() => this.#socket.uncork());
  }

  #keepAlive(): void {
    if (this.#state !== "open") return;
    if (++this.#silentIntervals > keepAlivesPerTimeout)
      this.#end({ by: "timeout", code: errorCode, reason: "idle timeout" });
    else this.send(kinds.ping, 0);
  }

  #handleChunk(chunk: Buffer): void {
    this.#silentIntervals = 0;
    let bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (bytes.length >= headerBytes && this.#state !== "closed") {
      const length = bytes.readUInt32BE(5);
      // Check the length before buffering the frame.
      if (length > maxFrameBytes)
        return this.#handleSocketError(`frame too large (${length} bytes)`);
      if (bytes.length < headerBytes + length) break;
      const payload = bytes.subarray(headerBytes, headerBytes + length);
      if (this.#state === "handshake")
        this.#handleHandshakeFrame(bytes.readUInt8(0), bytes.readUInt32BE(1), payload);
      else this.#handleFrame(bytes.readUInt8(0), bytes.readUInt32BE(1), payload);
      bytes = bytes.subarray(headerBytes + length);
    }
    this.#rest = bytes;
  }

  #handleHandshakeFrame(kind: number, theirVersion: number, payload: Buffer): void {
    if (kind === kinds.reject)
      return this.fail(
        createRejectionError({ by: "remote", reason: payload.toString().slice(0, 512) }),
      );
    if (kind === kinds.accept && !this.#isDialer && this.peer.name !== "unidentified")
      return this.#opened();
    const claimed = kind === kinds.hello && theirVersion === version ? decode(payload) : null;
    if (claimed === null)
      return this.fail(
        createError(
          "OCTOPII_TRANSPORT_HANDSHAKE_FAILED",
          `The peer does not support protocol version ${version}.`,
        ),
      );
    const verdict = this.#settings.insecureIdentify(claimed);
    if (!verdict.accepted) {
      this.send(kinds.reject, 0, Buffer.from(verdict.reason).subarray(0, 512));
      return this.fail(createRejectionError({ by: "local", reason: verdict.reason }));
    }
    this.peer = verdict.peer;
    if (!this.#isDialer) return this.send(kinds.hello, version, encode(this.#settings.identity));
    this.send(kinds.accept, 0);
    this.#opened();
  }

  #opened(): void {
    this.#state = "open";
    this.#ready.resolve();
    // Scheduled first, so that it runs before `onStream` for streams in the same chunk.
    if (this.onOpen !== null) later(this.onOpen);
  }

  #handleFrame(kind: number, id: number, payload: Buffer): void {
    if (kind === kinds.ping) return;
    if (kind === kinds.open) return this.#handleOpenFrame(id, payload);
    if (kind === kinds.close && payload.length >= 4) {
      return this.#end({
        by: "remote",
        code: payload.readUInt32BE(0),
        reason: payload.subarray(4).toString(),
      });
    }
    // Frames that were in flight for an aborted stream are ignored.
    const problem = this.streams.get(id)?.handleFrame(kind, payload) ?? null;
    if (problem !== null) this.close(errorCode, problem);
  }

  #handleOpenFrame(id: number, payload: Buffer): void {
    const isTheirs = id % 2 === (this.#isDialer ? 0 : 1);
    if (!isTheirs || id <= this.#lastPeerId || payload.length < 2)
      return this.close(errorCode, "invalid stream open frame");
    this.#lastPeerId = id;
    const stream = new LinkStream(this, id, payload.subarray(1).toString("latin1"), {
      writes: payload[0] !== 1,
      reads: true,
    });
    this.streams.set(id, stream);
    if (this.streams.size > maxStreams) return stream.reject();
    later(
      () =>
        this.#state === "open" &&
        (this.onStream === null ? stream.reject() : this.onStream(stream)),
    );
  }

  #handleSocketError(reason: string, cause?: NodeJS.ErrnoException): void {
    if (this.#state !== "handshake") return this.#end({ by: "error", code: errorCode, reason });
    this.fail(createError(toDialCode(cause), `The connection failed: ${reason}.`, { cause }));
  }

  #end(close: octopii.ConnectionClose): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    clearInterval(this.#keepAliveTimer);
    clearTimeout(this.#handshakeTimer);
    for (const stream of [...this.streams.values()])
      stream.abort({ by: "connection", code: close.code });
    // Send the remaining data, but do not wait long for a peer that does not read it.
    this.#socket.end();
    setTimeout(() => this.#socket.destroy(), 500).unref();
    if (close.by !== "local") this.#socket.destroySoon();
    later(() => this.#closed.resolve(close));
  }
}

function toDialCode(cause: NodeJS.ErrnoException | undefined): octopii.TransportErrorCode {
  if (cause?.syscall === "connect") return "OCTOPII_TRANSPORT_CONNECT_REFUSED";
  if (cause?.syscall === "getaddrinfo") return "OCTOPII_TRANSPORT_UNREACHABLE";
  return "OCTOPII_TRANSPORT_HANDSHAKE_FAILED";
}

function sameCluster(
  claimed: octopii.PeerIdentity,
  own: octopii.PeerIdentity,
): octopii.Identification {
  if (claimed.cluster === own.cluster) return { accepted: true, peer: claimed };
  return {
    accepted: false,
    reason: `${claimed.name} belongs to cluster ${String(claimed.cluster)}, not ${String(own.cluster)}`,
  };
}

/**
 * Puts the rejection in `details`, where a node looks to distinguish it from a peer that is down.
 */
function createRejectionError(rejection: octopii.IdentityRejection): Error {
  const summary =
    rejection.by === "local" ? "This side rejected the peer" : "The peer rejected this side";
  return createError("OCTOPII_TRANSPORT_PEER_REJECTED", `${summary}: ${rejection.reason}.`, {
    details: { rejection },
  });
}

const encode = (identity: octopii.PeerIdentity): Buffer => Buffer.from(JSON.stringify(identity));

function decode(payload: Buffer): octopii.PeerIdentity | null {
  try {
    const { name, cluster, nodeId } = JSON.parse(
      payload.toString(),
    ) as Partial<octopii.PeerIdentity>;
    const isNode = nodeId === null || (Number.isSafeInteger(nodeId) && Number(nodeId) > 0);
    if (typeof name !== "string" || !(cluster === null || typeof cluster === "string") || !isNode)
      return null;
    return { name: name.slice(0, 64), cluster, nodeId: nodeId ?? null };
  } catch {
    return null;
  }
}

function parseAddress(address: string): { host: string; port: number } {
  if (!URL.canParse(`tcp://${address}`))
    throw createError(
      "OCTOPII_TRANSPORT_INVALID_CONFIGURATION",
      `Invalid address "${address}". Use host:port.`,
    );
  const { hostname, port } = new URL(`tcp://${address}`);
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) };
}
