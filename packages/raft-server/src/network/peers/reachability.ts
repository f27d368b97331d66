import { sanitizeText } from "@octopii/common";
import type { Clock, IdentityRejection, Logger, NodeId } from "@octopii/interfaces";
import type { HandshakeError, KnownPeers, StorageReport } from "./known-peers.ts";
import type { LinkDependencies } from "./link-types.ts";

/** The least time between two warnings about one peer, however often it fails and recovers. */
const minWarningIntervalMs = 5_000;
/** How often the warning is repeated while its cause stays the same. */
const reminderIntervalMs = 60_000;
/** A cause may quote the peer, and is printed to logs and terminals. */
const maxCauseChars = 800;

/**
 * Distinct warnings per disconnection. Their text may come from the peer, so the set must be
 * bounded.
 */
const maxWarnings = 10;

/** Warn after this many unconfirmed hellos. A member with a new disk connects sooner. */
const maxUnconfirmed = 10;

/**
 * A mismatch that a correct restore can cause is reported once it has reached both limits. Time
 * alone would also report a member that was paused between two handshakes.
 */
const restoreGrace = { durationMs: 5_000, rejections: 5 };

const certificateRemedy =
  "Check that both certificates are valid, belong to the same cluster, and are signed by a CA that the other side trusts";
const addressRemedy =
  "Check its address in members, and that the node at that address has its own certificate";

/** The reason and remedy for each handshake error. */
const handshakeErrors: Readonly<
  Record<HandshakeError, { readonly reason: string; readonly remedy: string }>
> = {
  stateMachineMismatch: {
    reason: "the nodes run state machines with different names",
    remedy: "Compare stateMachine in their status, and run the same one on every member",
  },
  versionMismatch: {
    reason: "one of the nodes runs a release of Octopii that is too old for the cluster",
    remedy: "Upgrade Octopii on that node. To skip a release, upgrade all nodes together",
  },
  clusterIdMismatch: {
    reason:
      "cluster ID mismatch (the nodes were bootstrapped with different initial members, or some were bootstrapped again or restored from a backup)",
    remedy:
      "Give all initial members the same members option and keep their directories, or restore all of them from one backup. A node that joins later needs the join option and an empty directory",
  },
};

/**
 * Tracks why one peer is not connected, and logs its outages at a limited rate. It warns about
 * identity rejections once per cause, until the next successful connection.
 */
export class Reachability {
  readonly #peerId: NodeId;
  readonly #knownPeers: KnownPeers;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #warnAfterMs: number;
  /** The time of the first failed dial of the current outage. */
  #failedAt: number | null = null;
  #cause: string | null = null;
  /** The cause in the last warning of the current outage. */
  #warnedCause: string | null = null;
  #warnedAt = Number.NEGATIVE_INFINITY;
  /** The identity rejections that were logged in the current outage. */
  readonly #logged = new Set<string>();
  #unconfirmed = 0;
  #restoreMismatch: { readonly since: number; rejections: number } | null = null;
  /** Handshake errors are logged only once, because redialing such a peer changes nothing. */
  readonly #loggedErrors = new Set<string>();

  constructor(
    peerId: NodeId,
    knownPeers: KnownPeers,
    { clock, logger, warnAfterMs = 0 }: Pick<LinkDependencies, "clock" | "logger" | "warnAfterMs">,
  ) {
    this.#knownPeers = knownPeers;
    this.#warnAfterMs = warnAfterMs;
    this.#peerId = peerId;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The latest failure, as a sentence. Null if there has been none since the last connection. */
  get cause(): string | null {
    return this.#cause;
  }

  /** Replaces the cause without logging it. */
  record(cause: string | null): void {
    this.#cause = cause === null ? null : sanitizeText(cause, maxCauseChars);
  }

  /** Records a failed dial, and warns if a warning is due. */
  failed(address: string, cause: string): void {
    this.record(cause);
    const now = this.#clock.now();
    const intervalMs = cause === this.#warnedCause ? reminderIntervalMs : minWarningIntervalMs;
    const fields = { peer: this.#peerId, address, cause: this.#cause };
    this.#failedAt ??= now;
    if (now - this.#failedAt < this.#warnAfterMs || now - this.#warnedAt < intervalMs)
      return this.#logger.debug(fields, "Failed to dial peer");
    this.#warnedAt = now;
    this.#warnedCause = cause;
    this.#logger.warn(fields, "Peer is unreachable");
  }

  /** Ends the outage, so that the next failure or rejection is logged again. */
  connected(address: string): void {
    if (this.#warnedCause !== null)
      this.#logger.info({ peer: this.#peerId, address }, "Peer is reachable again");
    this.#cause = null;
    this.#warnedCause = null;
    this.#failedAt = null;
    this.#logged.clear();
    this.#unconfirmed = 0;
    this.#restoreMismatch = null;
  }

  rejected(address: string, rejection: IdentityRejection): void {
    this.#log(address, rejection, certificateRemedy);
  }

  /** The node at `address` is not the one that was dialed. */
  wrongNode(address: string, found: string): void {
    this.#log(
      address,
      { by: "local", reason: `the certificate at that address belongs to ${found}` },
      addressRemedy,
    );
  }

  handshakeRejected(
    address: string,
    by: IdentityRejection["by"],
    handshakeError: HandshakeError,
    report: StorageReport,
  ): void {
    if (handshakeError === "clusterIdMismatch" && this.#tolerateDuringRestore(report))
      return this.record("The restore is not complete on both nodes yet.");
    const isRepeated = this.#loggedErrors.has(`${by} ${handshakeError}`);
    this.#loggedErrors.add(`${by} ${handshakeError}`);
    const { reason, remedy } = handshakeErrors[handshakeError];
    this.#log(address, { by, reason }, remedy, isRepeated);
  }

  /** Counts a hello that `by` refused, because it may be from a second process with one ID. */
  unconfirmed(address: string, by: IdentityRejection["by"]): void {
    this.#unconfirmed += 1;
    if (this.#unconfirmed < maxUnconfirmed) return;
    const reason = "another process with the same node ID is connected";
    const remedy = "Give each process its own id or OCTOPII_ID, and check its address in members";
    this.#log(address, { by, reason }, remedy, this.#unconfirmed > maxUnconfirmed);
  }

  /** Counts a cluster ID mismatch, and returns whether it is within {@link restoreGrace}. */
  #tolerateDuringRestore(report: StorageReport): boolean {
    if (!this.#knownPeers.mayShareRestore(this.#peerId, report)) return false;
    const now = this.#clock.now();
    this.#restoreMismatch ??= { since: now, rejections: 0 };
    this.#restoreMismatch.rejections += 1;
    const { since, rejections } = this.#restoreMismatch;
    return now - since < restoreGrace.durationMs || rejections < restoreGrace.rejections;
  }

  #log(
    address: string,
    { by, reason }: IdentityRejection,
    remedy: string,
    isRepeated = false,
  ): void {
    const peer = `node ${this.#peerId} at ${address}`;
    const who =
      by === "local"
        ? `This node rejected the identity of ${peer}`
        : `N${peer.slice(1)} rejected the identity of this node`;
    const message = `${who}: ${reason}. ${remedy}.`;
    this.record(message);
    if (isRepeated) return;
    this.#warnedCause = message;
    const isNew = !this.#logged.has(message) && this.#logged.size < maxWarnings;
    if (isNew) this.#logged.add(message);
    this.#logger[isNew ? "warn" : "debug"]({ peer: this.#peerId, by }, message);
  }
}
