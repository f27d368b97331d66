import type { IdentityRefusal, Logger, NodeId } from "@octopii/interfaces";
import type { HandshakeError } from "./known-peers.js";

/** Different refusals that are told between two connections. Their words may be the peer's, so they must not gather without end. */
const maxWarnings = 10;

/** With pauses that grow to seconds. */
const maxDoubts = 10;

const certificateRemedy =
  "see that the certificates of both are valid, of one cluster, and signed by an authority that the other accepts";
const addressRemedy =
  "see that members gives its address, and that the node there has a certificate of its own";

/** @param by - who objects. */
const objections: Readonly<
  Record<
    HandshakeError,
    (by: IdentityRefusal["by"]) => { readonly reason: string; readonly remedy: string }
  >
> = {
  storageIdMismatch: (by) => ({
    reason: `${by === "local" ? "it" : "this one"} is a member, and comes without the data directory that it had`,
    remedy:
      "restore that directory, or remove the node from the cluster, and have it join again with an empty one",
  }),
  clusterIdMismatch: () => ({
    reason: "the two were set up as clusterId of different clusters, or some of them began anew",
    remedy:
      "give all clusterId the same members, and keep their directories; a node that is to join later needs join, and an empty directory",
  }),
};

/** Tells the operator that an identity was refused, once for each cause until the next success: unlike a peer that is down, it does not mend itself. */
export class IdentityWarnings {
  readonly #logger: Logger;
  readonly #peerId: NodeId;
  readonly #told = new Set<string>();
  #doubts = 0;
  /** Told once and for all: such a peer is reached again and again, and nothing changes by that. */
  readonly #objections = new Set<string>();

  constructor(logger: Logger, peerId: NodeId) {
    this.#logger = logger;
    this.#peerId = peerId;
  }

  refused(address: string, refusal: IdentityRefusal): void {
    this.#tell(address, refusal, certificateRemedy);
  }

  /** Another node than the one that was to be dialed has answered. */
  wrongNode(address: string, found: string): void {
    this.#tell(
      address,
      { by: "local", reason: `the certificate there is that of ${found}` },
      addressRemedy,
    );
  }

  objected(address: string, by: IdentityRefusal["by"], objection: HandshakeError): void {
    if (this.#objections.has(`${by} ${objection}`)) return;
    this.#objections.add(`${by} ${objection}`);
    const { reason, remedy } = objections[objection](by);
    this.#tell(address, { by, reason }, remedy);
  }

  /** It is to be seen whether a peer that has lost its directory has a vote. A newcomer is admitted by a leader before this is told. */
  doubted(address: string): void {
    this.#doubts += 1;
    if (this.#doubts !== maxDoubts) return;
    const reason = "it comes without the data directory that it had, and no leader has admitted it";
    this.#tell(
      address,
      { by: "local", reason },
      "bring the other members back with theirs, or restore its own",
    );
  }

  /** The peer was reached: the next refusal is news again. */
  clear(): void {
    this.#told.clear();
  }

  #tell(address: string, { by, reason }: IdentityRefusal, remedy: string): void {
    const peer = `node ${this.#peerId} at ${address}`;
    const who =
      by === "local"
        ? `This node refuses the identity of ${peer}`
        : `N${peer.slice(1)} refuses the identity of this node`;
    const message = `${who}: ${reason}; ${remedy}.`;
    const isNews = !this.#told.has(message) && this.#told.size < maxWarnings;
    if (isNews) this.#told.add(message);
    this.#logger[isNews ? "warn" : "debug"]({ peer: this.#peerId, by }, message);
  }
}
