import type { DuplexTransport, TlsCredentials, TransportDependencies } from "@octopii/interfaces";

/** Replaceable dependencies of the TCP transport. */
export interface TcpTransportDependencies extends TransportDependencies {
  /** Carries the TLS connections in place of TCP. `resolveHost` is then unused. Default: none. */
  readonly duplex?: DuplexTransport;
}

/** The settings of a {@link TlsContext}. It trusts only `authorities`, and not the system's. */
export interface TlsSettings extends TlsCredentials {
  /** The ALPN protocol (RFC 7301). The handshake fails unless both sides offer it. */
  readonly applicationProtocol: string;
  /** The DNS name that a dialed peer's certificate must contain. */
  readonly serverName: string;
  /** A file to append TLS secrets to, or null. */
  readonly keyLogFile: string | null;
}

/** Loaded credentials that any number of sockets can use. Opaque to the session logic. */
export interface TlsContext {
  readonly settings: TlsSettings;
}

/** The error that closed a socket. */
export interface TlsFailure {
  /** The peer rejected our certificate with a TLS alert (RFC 8446 §6). */
  readonly isIdentityRejected: boolean;
  /**
   * The system error code, such as `ECONNREFUSED` or `ECONNRESET`, or the name of the TLS alert.
   */
  readonly code: string;
  /** A human-readable description without a trailing period. */
  readonly message: string;
  readonly cause: unknown;
}

/**
 * A TCP connection with TLS 1.3. Its methods never throw.
 *
 * Set the callbacks in the event loop turn in which you receive the socket. They are called one at
 * a time, and never from inside a method call.
 */
export interface TlsSocket {
  /** The peer's address as `host:port`, with an IPv6 host in brackets. */
  readonly remoteAddress: string;
  /** Whether the peer has sent nothing yet, not even the start of its handshake. */
  readonly isSilent: boolean;
  /**
   * Called once when the handshake completes: the peer has proven that it owns its certificate's
   * key, and the version and protocol are agreed.
   *
   * `problem` is null if the certificate is valid. Otherwise it describes the fault (authority,
   * dates, usage or name), and the callee must close the socket, after sending at most the reason.
   */
  onSecure: ((problem: string | null) => void) | null;
  /**
   * Returns the peer's DER certificates, leaf first. The caller owns them. Empty before `onSecure`.
   */
  peerChain(): readonly Uint8Array[];
  /**
   * Sends `chunks`, which total `length` bytes, as one write. The socket may keep them, so they
   * must not change. An ended or closed socket drops them.
   * @param spent - Buffers that the socket may free once it has completed this write.
   * @returns false if too many writes are now in flight. Then wait for `onDrain`.
   */
  send(chunks: readonly Uint8Array[], length: number, spent?: readonly ArrayBufferLike[]): boolean;
  /** Called when the socket accepts writes again after {@link send} returned false. */
  onDrain: (() => void) | null;
  /**
   * Called with received bytes, never with an empty array. The callee may keep a chunk below 8 KiB.
   * A larger one is valid only during the call.
   */
  onData: ((bytes: Uint8Array) => void) | null;
  /** Sends the queued data and ends the local side. Data from the peer still goes to `onData`. */
  end(): void;
  /** Closes the connection immediately and discards queued data. */
  destroy(): void;
  /** Called once, as the last callback. `failure` is null if either side ended the connection. */
  onClose: ((failure: TlsFailure | null) => void) | null;
}

/** Options of {@link TlsSockets.connect}. */
export interface TlsDial {
  /** An IP address, or a socket path. */
  readonly host: string;
  readonly port: number;
  readonly context: TlsContext;
}

/** Options of {@link TlsSockets.listen}. */
export interface TlsListen {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /**
   * Returns the credentials to present. Called for each connection, so that they can be rotated.
   */
  readonly context: () => TlsContext;
  /**
   * Called for each accepted connection before its handshake, so that pending handshakes can be
   * limited and timed out. A socket that is destroyed during the call costs no handshake.
   */
  readonly onSocket: (socket: TlsSocket) => void;
}

/** A listening socket. */
export interface TlsServer {
  /** The bound address and port. */
  readonly host: string;
  readonly port: number;
  /**
   * Stops accepting and resolves when the port is free. Open connections are not affected. Repeated
   * calls return the same promise.
   */
  close(): Promise<void>;
}

/**
 * Opens sockets. They must all set `TCP_NODELAY`, because the session logic batches writes itself.
 */
export interface TlsSockets {
  /** @throws the system error if the certificate, key or authorities are unusable. */
  createContext(settings: TlsSettings): TlsContext;
  /** Starts connecting and returns the socket immediately. Failures are reported to `onClose`. */
  connect(dial: TlsDial): TlsSocket;
  /** Starts listening. Rejects with the system error, such as `EADDRINUSE`. */
  listen(listen: TlsListen): Promise<TlsServer>;
}
