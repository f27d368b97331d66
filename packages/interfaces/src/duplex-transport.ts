/**
 * A `Duplex` of `node:stream` that delivers bytes reliably and in order. Only two of its members
 * are declared, so that this package does not need `@types/node`.
 */
export interface NodeDuplex {
  readonly allowHalfOpen: boolean;
  destroy(): unknown;
}

/**
 * A custom transport: a way to dial and to accept byte streams. Pass it as the `transport` option.
 * Octopii runs mutual TLS, identity, limits, timeouts and multiplexing on top of it. Any number of
 * nodes and clients can share one object.
 *
 * Octopii owns each stream that it receives: it handles the stream's errors, writes at most 64 KiB
 * at a time, and destroys it. Host names are passed on unresolved.
 */
export interface DuplexTransport {
  /**
   * Returns a stream to a listener. The stream may still be connecting. To fail, throw, reject or
   * destroy the stream with an error. Use the code `ECONNREFUSED` only if nothing listens there.
   */
  dial(options: DuplexDialOptions): NodeDuplex | Promise<NodeDuplex>;
  /**
   * Starts listening. Rejects with the code `EADDRINUSE` if the port is taken. Times out after
   * 15 s, and a late listener is closed.
   */
  listen(options: DuplexListenOptions): Promise<DuplexListener>;
}

/** Options of {@link DuplexTransport.dial}. */
export interface DuplexDialOptions {
  /** `host:port`, with an IPv6 host in brackets. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
  /** Aborts if a pending dial times out or is canceled. A late stream is destroyed. */
  readonly signal: AbortSignal;
}

/** Options of {@link DuplexTransport.listen}. */
export interface DuplexListenOptions {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** Takes over an incoming stream. `remoteAddress` appears only in logs. Default: `unknown`. */
  readonly accept: (stream: NodeDuplex, remoteAddress?: string) => void;
}

/** The result of {@link DuplexTransport.listen}. */
export interface DuplexListener {
  /** The bound host and port. */
  readonly host: string;
  readonly port: number;
  /** Stops accepting, and leaves accepted streams open. Called once, and awaited for up to 1 s. */
  close(): void | Promise<void>;
}
