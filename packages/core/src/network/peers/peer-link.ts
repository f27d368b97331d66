import type {
  Clock,
  Connection,
  Logger,
  NodeId,
  Random,
  Scheduler,
  Timer,
  Transport,
} from "@octopii/interfaces";
import { getIdentityRejection } from "../tls/identity-rejection.js";
import { Backoff, type BackoffOptions } from "./backoff.js";
import { type Handshake, sendHandshake } from "./handshake.js";
import { IdentityWarnings } from "./identity-warnings.js";
import type { HandshakeError, KnownPeers } from "./known-peers.js";

/** What a {@link PeerLink} needs of its node. */
export interface LinkDependencies {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
}

/** Who we are in a {@link PeerLink}'s greetings. */
export interface LocalNode {
  readonly id: NodeId;
  /** Drawn when the node starts. */
  readonly life: number;
  readonly acquaintances: KnownPeers;
}

/** Told what becomes of a link's connections. */
export interface LinkObserver {
  /** A connection that we dialed is open: the peer may send on it from now on, before the two have agreed to use it. */
  dialed(connection: Connection): void;
  /** The link has lost the connection that it had, or the peer could not be reached. */
  disconnected(): void;
  /** Whether `address` is where another member is known to be. */
  isHomeOf(id: NodeId | null, address: string): boolean;
  /** The peer will have nothing to do with us. */
  refused(objection: HandshakeError): void;
}

/** Close codes of connections between members. */
const closeCodes = {
  gone: 0,
  wrongNode: 1,
  superseded: 2,
  noAnswer: 3,
  storageIdMismatch: 4,
  clusterIdMismatch: 5,
  unsure: 6,
};

/** How long a peer that has just shown its certificate may take to answer: an event loop that is held up longer is as good as down. */
const answerTimeoutMs = 5_000;

/** A dial, and the question that follows it. */
interface Attempt {
  readonly address: string;
  readonly abort: AbortController;
  /** Set when the dial has succeeded, and the peer was asked. */
  asked: { readonly connection: Connection; readonly timer: Timer; stop: () => void } | null;
}

/**
 * Our connection to one peer, whoever dialed it. It is dialed when somebody wants to send, kept while it lives, dialed again with growing
 * delays after a failure. Dials to different peers never wait for each other; concurrent wishes for one peer share a dial.
 *
 * Two members use one connection between them, in both directions. Before the dialer uses a new one it asks by a greeting, and the other
 * says whether this is to be the one; so nothing is ever sent on a connection that gives way. If both ask at once, the question of the
 * lower node id goes before the other. Each question has a number, and an answer tells which questions of the answerer's own it takes back:
 * that is how a question that comes late is told from that of a peer that has lost the connection without our knowing.
 */
export class PeerLink {
  readonly peerId: NodeId;
  readonly #self: LocalNode;
  readonly #dependencies: LinkDependencies;
  readonly #backoff: Backoff;
  readonly #observer: LinkObserver;
  readonly #warnings: IdentityWarnings;
  #address: string | null;
  #connection: Connection | null = null;
  #isDialed = false;
  #attempt: Attempt | null = null;
  #hellos = 0;
  /** The peer's word by which {@link #connection} came about. */
  #agreed: Handshake | null = null;
  #closed = false;

  /** @param address - null for a peer that may come to us, but whose address we have not learned. */
  constructor(
    peerId: NodeId,
    address: string | null,
    self: LocalNode,
    dependencies: LinkDependencies,
    backoff: BackoffOptions,
    observer: LinkObserver,
  ) {
    this.peerId = peerId;
    this.#address = address;
    this.#self = self;
    this.#dependencies = dependencies;
    this.#backoff = new Backoff(backoff, dependencies.scheduler, dependencies.random);
    this.#observer = observer;
    this.#warnings = new IdentityWarnings(dependencies.logger, peerId);
  }

  /** The connection, if there is one now. If not, this call starts to make one. */
  get connection(): Connection | null {
    this.dial();
    return this.#connection;
  }

  /** Where the peer is dialed; null if we have not learned it. */
  get address(): string | null {
    return this.#address;
  }

  /** There is neither a connection nor an address to dial. */
  get isUnused(): boolean {
    return this.#connection === null && this.#address === null;
  }

  /** Starts to make a connection if there is none, and none is being made. */
  dial(): void {
    const address = this.#address;
    if (
      this.#closed ||
      this.#connection !== null ||
      this.#attempt !== null ||
      this.#backoff.isPaused ||
      address === null
    )
      return;
    const attempt: Attempt = { address, abort: new AbortController(), asked: null };
    this.#attempt = attempt;
    this.#dependencies.transport.connect(address, { signal: attempt.abort.signal }).then(
      (connection) => this.#dialed(attempt, connection),
      (error: unknown) => this.#failed(attempt, error),
    );
  }

  /** The peer is to be reached there from now on, or nowhere. A connection that it made to us itself stays. */
  moveTo(address: string | null): void {
    if (address === this.#address) return;
    this.#address = address;
    this.#withdraw(closeCodes.gone, "the member has another address");
    this.#backoff.reset();
    const connection = this.#connection;
    if (connection === null || !this.#isDialed) return;
    this.#forget();
    connection.close(closeCodes.gone, "the member has another address");
    this.#observer.disconnected();
  }

  /** The peer dialed us, and asks for that connection to be the one. @returns our answer. */
  take(connection: Connection, hello: Handshake): Handshake {
    const verdict = this.#self.acquaintances.judge(this.peerId, hello);
    if (verdict !== "accept") {
      this.#judged(connection.remoteAddress, verdict);
      return this.#greeting(verdict);
    }
    if (!this.#givesWayTo(connection, hello)) return this.#greeting("yield");
    this.#withdraw(closeCodes.superseded, "the peer's own connection is used");
    this.#backoff.end();
    const old = this.#connection;
    this.#settle(connection, false, hello);
    if (old !== null) {
      // The peer would not have asked if it still had this one: what was on its way there is lost.
      old.close(closeCodes.superseded, "the peer has made another connection");
      this.#observer.disconnected();
    }
    return this.#greeting("accept");
  }

  close(): void {
    this.#closed = true;
    this.#backoff.end();
    this.#withdraw(closeCodes.gone, "the node closes");
    this.#connection?.close(closeCodes.gone, "the node closes");
  }

  #givesWayTo(connection: Connection, { life, hellos }: Handshake): boolean {
    if (this.#closed || connection === this.#connection) return false;
    const agreed = this.#agreed;
    if (agreed?.life === life && hellos <= agreed.hellos) return false;
    const hasAsked = this.#attempt !== null && this.#attempt.asked !== null;
    return !(hasAsked && this.#self.id < this.peerId);
  }

  #dialed(attempt: Attempt, connection: Connection): void {
    if (attempt !== this.#attempt)
      return connection.close(closeCodes.superseded, "the dial was given up");
    const { name, nodeId } = connection.peer;
    if (nodeId !== this.peerId) {
      connection.close(
        closeCodes.wrongNode,
        `expected node ${this.peerId} at ${attempt.address}, found ${name}`,
      );
      // Whoever took the peer's place may have taken its address too.
      if (this.#observer.isHomeOf(nodeId, attempt.address))
        this.#dependencies.logger.debug(
          { peer: this.peerId, found: nodeId },
          "Another member is where a peer was.",
        );
      else this.#warnings.wrongNode(attempt.address, name);
      return this.#unreached();
    }
    this.#observer.dialed(connection);
    this.#ask(attempt, connection);
  }

  #ask(attempt: Attempt, connection: Connection): void {
    this.#hellos += 1;
    const noAnswer = (): void => this.#answered(attempt, connection, null);
    const asked = {
      connection,
      timer: this.#dependencies.scheduler.setTimer(answerTimeoutMs, noAnswer),
      stop: (): void => undefined,
    };
    attempt.asked = asked;
    try {
      asked.stop = sendHandshake(connection, this.#greeting("hello"), (answer) =>
        this.#answered(attempt, connection, answer),
      );
    } catch {
      // It was closed in this very moment.
      noAnswer();
    }
  }

  #answered(attempt: Attempt, connection: Connection, answer: Handshake | null): void {
    if (attempt !== this.#attempt) return;
    if (answer?.kind === "storageIdMismatch" || answer?.kind === "clusterIdMismatch") {
      this.#refused(attempt.address, answer.kind);
      return this.#giveUp(answer.kind);
    }
    if (answer?.kind === "accept") {
      const verdict = this.#self.acquaintances.judge(this.peerId, answer);
      if (verdict !== "accept") {
        this.#judged(attempt.address, verdict);
        return this.#giveUp(verdict);
      }
      attempt.asked?.timer.cancel();
      this.#attempt = null;
      return this.#settle(connection, true, answer);
    }
    if (answer === null) {
      this.#withdraw(closeCodes.noAnswer, "the peer did not say whether to use this connection");
      this.#dependencies.logger.debug(
        { peer: this.peerId },
        "A peer was reached, but did not answer.",
      );
      return this.#unreached();
    }
    // No failure: the peer is about to give us a connection of its own. Should it not, we ask again after the pause.
    this.#withdraw(closeCodes.superseded, "the peer's own connection is used");
    this.#backoff.pause();
  }

  #judged(address: string, verdict: HandshakeError | "yield"): void {
    if (verdict === "yield") this.#warnings.doubted(address);
    else this.#warnings.objected(address, "local", verdict);
  }

  #refused(address: string, objection: HandshakeError): void {
    this.#warnings.objected(address, "remote", objection);
    this.#observer.refused(objection);
  }

  #giveUp(verdict: HandshakeError | "yield"): void {
    const code = verdict === "yield" ? closeCodes.unsure : closeCodes[verdict];
    this.#withdraw(
      code,
      verdict === "yield"
        ? "nobody can tell yet whether it is the member that it was"
        : "the two do not belong together",
    );
    this.#unreached();
  }

  #settle(connection: Connection, isDialed: boolean, word: Handshake): void {
    this.#connection = connection;
    this.#isDialed = isDialed;
    this.#agreed = word;
    this.#warnings.clear();
    this.#self.acquaintances.met(this.peerId, word);
    const openedAt = this.#dependencies.clock.now();
    void connection.closed.then((close) => {
      if (connection !== this.#connection) return;
      this.#dependencies.logger.debug(
        { peer: this.peerId, ...close },
        "The connection to a peer was closed.",
      );
      this.#forget();
      // A peer that dialed us learned only by our answer who we are.
      const objection = close.by === "remote" ? objectionOf(close.code) : null;
      if (objection !== null) this.#refused(connection.remoteAddress, objection);
      if (!this.#closed) this.#backoff.lost(this.#dependencies.clock.now() - openedAt);
      this.#observer.disconnected();
    });
  }

  #forget(): void {
    this.#connection = null;
    this.#isDialed = false;
    this.#agreed = null;
  }

  /** Gives the attempt up that is under way, if one is. */
  #withdraw(code: number, reason: string): void {
    const attempt = this.#attempt;
    if (attempt === null) return;
    this.#attempt = null;
    attempt.abort.abort();
    attempt.asked?.timer.cancel();
    attempt.asked?.stop();
    attempt.asked?.connection.close(code, reason);
  }

  #failed(attempt: Attempt, error: unknown): void {
    if (attempt !== this.#attempt) return;
    const { address } = attempt;
    const refusal = getIdentityRejection(error);
    if (refusal === null)
      this.#dependencies.logger.debug(
        { peer: this.peerId, address, error },
        "A peer could not be reached.",
      );
    else this.#warnings.refused(address, refusal);
    this.#unreached();
  }

  #unreached(): void {
    this.#attempt = null;
    this.#backoff.pause();
    this.#observer.disconnected();
  }

  #greeting(kind: Handshake["kind"]): Handshake {
    return {
      kind,
      life: this.#self.life,
      hellos: this.#hellos,
      ...this.#self.acquaintances.origin,
    };
  }
}

function objectionOf(code: number): HandshakeError | null {
  if (code === closeCodes.storageIdMismatch) return "storageIdMismatch";
  return code === closeCodes.clusterIdMismatch ? "clusterIdMismatch" : null;
}
