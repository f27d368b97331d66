import {
  aString,
  boolean,
  checkArgument,
  checkOptions,
  type RejectionLog,
  TransportError,
} from "@octopii/common";
import type {
  Connection,
  ConnectionClose,
  ConnectionStats,
  Identification,
  OpenStreamOptions,
  PeerIdentity,
  Stream,
  TlsTransportConfig,
} from "@octopii/interfaces";
import { callIdentify } from "./call-identify.ts";
import { findPeerProblem } from "./certificate-policy.ts";
import { transportCodes, truncateReason, validateApplicationCode } from "./close.ts";
import type { TransportContext } from "./context.ts";
import { StreamBacklog } from "./stream-backlog.ts";
import type { TrustStore } from "./trust-store.ts";

/** The operations that a connection calls on the listener or socket that owns it. */
export interface ConnectionOwner<Config extends TlsTransportConfig> {
  readonly context: TransportContext<Config>;
  readonly rejections: RejectionLog;
}

/**
 * - `handshake`: TLS is in progress.
 * - `confirming`: this side has accepted the peer's identity and waits for the peer to do the same.
 * - `open`: both sides have accepted each other.
 */
type ConnectionState = "handshake" | "confirming" | "open" | "closing" | "closed";

const unknownPeer: PeerIdentity = { name: "", cluster: null, nodeId: null };

/** The state, peer authentication and public methods of a connection. Subclasses do the I/O. */
export abstract class BaseConnection<Config extends TlsTransportConfig = TlsTransportConfig>
  implements Connection
{
  readonly context: TransportContext<Config>;
  /** True if a listener accepted the connection, false if this side dialed it. */
  readonly accepted: boolean;
  readonly remoteAddress: string;
  readonly closed: Promise<ConnectionClose>;
  readonly backlog: StreamBacklog;
  peer: PeerIdentity = unknownPeer;
  protected abstract readonly streams: { open(protocol: string, unidirectional: boolean): Stream };
  protected state: ConnectionState = "handshake";
  /** Why the connection is closing. Null before that. */
  protected pendingClose: ConnectionClose | null = null;
  protected resolveClosed: (close: ConnectionClose) => void = () => undefined;
  readonly #rejections: RejectionLog;
  #peerChain: readonly Uint8Array[] = [];
  /** The last successful verification of the peer, and the wall time until which it holds. */
  #verified: { readonly trust: TrustStore; readonly until: number } | null = null;

  constructor(owner: ConnectionOwner<Config>, accepted: boolean, remoteAddress: string) {
    this.context = owner.context;
    this.#rejections = owner.rejections;
    this.accepted = accepted;
    this.remoteAddress = remoteAddress;
    this.backlog = new StreamBacklog(owner.context.scheduler, (callback) => this.call(callback));
    this.closed = new Promise((resolve) => {
      this.resolveClosed = resolve;
    });
  }

  abstract stats(): ConnectionStats;
  /** Like {@link close}, but with any code and cause. Does nothing if already closing. */
  abstract closeWith(close: ConnectionClose): void;

  get onStream(): Connection["onStream"] {
    return this.backlog.onStream;
  }

  set onStream(callback: Connection["onStream"]) {
    this.backlog.onStream = callback;
  }

  /** Whether the two sides have yet to accept each other. */
  get isHandshaking(): boolean {
    return this.state === "handshake" || this.state === "confirming";
  }

  get isClosingOrClosed(): boolean {
    return this.state === "closing" || this.state === "closed";
  }

  openStream(protocol: string, options: OpenStreamOptions = {}): Stream {
    checkOptions("openStream()", options, { unidirectional: boolean });
    if (this.state !== "open") {
      const message = `The connection to ${this.remoteAddress} is closed. Reconnect to open a stream.`;
      throw new TransportError("OCTOPII_TRANSPORT_CLOSED", message);
    }
    return this.streams.open(protocol, options.unidirectional ?? false);
  }

  close(code: number, reason: string): void {
    checkArgument("close()", "reason", reason, aString);
    validateApplicationCode(code);
    this.closeWith({ by: "local", code, reason: truncateReason(reason) });
  }

  /** Passes an accepted connection to the application. */
  announce(onConnection: (connection: this) => unknown): void {
    this.call(() => this.backlog.waitFor(onConnection(this)));
  }

  /** Closes the connection because the peer violated the protocol. */
  failProtocol(problem: string): void {
    // A peer without a certificate must not cause a warning for each connection.
    if (this.accepted && this.state === "handshake") this.logRejection(problem);
    else
      this.context.logger.warn(
        { remote: this.remoteAddress, problem },
        "Peer violated the protocol; connection closed",
      );
    this.closeWith({
      by: "error",
      code: transportCodes.protocolViolation,
      reason: truncateReason(problem),
    });
  }

  /**
   * Runs an application callback. An exception is rethrown in the next event loop turn, so that it
   * is not lost and does not interrupt the work on other connections.
   */
  call(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.context.scheduler.nextTurn(() => {
        throw error;
      });
    }
  }

  /**
   * Identifies the peer after the TLS handshake. Moves to `confirming` and returns true if the peer
   * is accepted, and closes the connection otherwise.
   * @param problem - a reason to reject the peer without calling `identify`, or null.
   * @param getChain - returns the peer's DER certificates, leaf first.
   */
  protected authenticate(problem: string | null, getChain: () => readonly Uint8Array[]): boolean {
    const result: Identification =
      problem === null ? this.#identify(getChain) : { accepted: false, reason: problem };
    if (result.accepted) {
      this.peer = result.peer;
      this.state = "confirming";
      return true;
    }
    this.logRejection(result.reason);
    this.#reject(result.reason);
    return false;
  }

  /**
   * Closes an open connection if the peer's certificate has expired or has lost its authority.
   * Subclasses call this from their keep-alive timer, so it also follows a step of the wall clock.
   */
  protected enforceTrust(): void {
    const problem = this.state === "open" ? this.#findTrustProblem() : null;
    if (problem === null) return;
    // This also follows an ordinary renewal. A peer that has not renewed is logged when it redials.
    const fields = { remote: this.remoteAddress, peer: this.peer.name, reason: problem };
    this.context.logger.info(fields, "Closed the connection of an outdated certificate");
    this.#reject(problem);
  }

  #findTrustProblem(): string | null {
    const { trust, clock } = this.context;
    const now = clock.wallTime();
    if (this.#verified?.trust === trust && now <= this.#verified.until) return null;
    const result = trust.verify(this.#peerChain, now);
    if (typeof result === "string") return result;
    this.#verified = { trust, until: result };
    return null;
  }

  #reject(reason: string): void {
    this.closeWith({
      by: "local",
      code: transportCodes.identityRejected,
      reason: truncateReason(reason),
    });
  }

  /** Logs the rejection of an incoming peer. A dialer gets the reason as an error instead. */
  protected logRejection(reason: string): void {
    if (this.accepted) this.#rejections.record(this.remoteAddress, reason);
  }

  #identify(getChain: () => readonly Uint8Array[]): Identification {
    try {
      const { identify, serverName } = this.context.config;
      const chain = getChain();
      const reason = findPeerProblem(chain, this.accepted ? null : serverName);
      if (reason !== null) return { accepted: false, reason };
      this.#peerChain = chain;
      const result = callIdentify(identify, chain);
      // The handshake may have begun before a rotation.
      const problem = result.accepted ? this.#findTrustProblem() : null;
      return problem === null ? result : { accepted: false, reason: problem };
    } catch (error) {
      this.context.logger.error(
        { remote: this.remoteAddress, error },
        "identify() threw; peer rejected",
      );
      return { accepted: false, reason: "internal error while verifying the identity" };
    }
  }
}
