import type { NodeId } from "@octopii/interfaces";

/** What a node says of itself besides its name, which its certificate proves: where what it has promised is kept, and with whom it began. */
export interface Origin {
  /** Drawn when the node took its data directory; 0 where it is not known. */
  readonly disk: number;
  /** A {@link fingerprintOf} the founders of its cluster; 0 for a newcomer that has met nobody yet. */
  readonly founders: number;
  /** Its directory was begun as a founder's, not a newcomer's. */
  readonly isFounder: boolean;
  /** There is nothing in its log. */
  readonly isBlank: boolean;
}

/**
 * Why a peer is refused for good.
 * - `lostDisk`: it is a member, and comes with another data directory than before, an empty one. It has forgotten whom it voted for and what it
 *   acknowledged, and its leader still counts on that.
 * - `otherFounders`: it began in another cluster, of the same name, or anew in one like ours. The logs of both begin alike, and could pass for one.
 */
export type Objection = "lostDisk" | "otherFounders";

/** What a node remembers over its restarts. */
export interface Memory extends Pick<Origin, "founders" | "isFounder"> {
  /** The {@link Origin.disk} of each peer, by its id. */
  readonly disks: ReadonlyMap<NodeId, number>;
}

/** What its replica tells a node of the cluster. */
export interface ClusterView {
  readonly isBlank: () => boolean;
  /**
   * Whether we count on what a node has promised: it has a vote, or has acknowledged something to us. Null unless we lead: what others know of that may
   * be of long ago.
   */
  readonly countsOn: (id: NodeId) => boolean | null;
}

/** So many peers are remembered, those that were met last: far more than a cluster has members. */
const maxKnownPeers = 1_000;

/** Whom a node has met, and how it knows them again. */
export class Acquaintances {
  readonly #own: Pick<Origin, "disk" | "isFounder">;
  readonly #disks: Map<NodeId, number>;
  readonly #view: ClusterView;
  readonly #remember: (memory: Memory) => void;
  #founders: number;

  /** @param remember - told of all that is known whenever there is news; what it loses is learned again. */
  constructor(disk: number, memory: Memory, view: ClusterView, remember: (memory: Memory) => void) {
    this.#own = { disk, isFounder: memory.isFounder };
    this.#founders = memory.founders;
    this.#disks = new Map(memory.disks);
    this.#view = view;
    this.#remember = remember;
  }

  /** Our own. */
  get origin(): Origin {
    const { disk, isFounder } = this.#own;
    return { disk, isFounder, founders: this.#founders, isBlank: this.#view.isBlank() };
  }

  /** Whether we take a peer for the member that it says to be; `yield` if that is to be seen later. */
  judge(
    id: NodeId,
    { disk, founders, isFounder, isBlank }: Origin,
  ): "accept" | "yield" | Objection {
    if (founders !== 0 && this.#founders !== 0 && founders !== this.#founders)
      return "otherFounders";
    const known = this.#disks.get(id);
    if (known === undefined || disk === 0 || disk === known) return "accept";
    // One that has a log by now: as a newcomer it was brought up by a leader, who has seen to it that it was one. Founders have begun anew.
    if (!isBlank) return isFounder ? "otherFounders" : "accept";
    const isCountedOn = this.#view.countsOn(id);
    if (isCountedOn === null) return "yield";
    if (isCountedOn) return "lostDisk";
    return isFounder ? "otherFounders" : "accept";
  }

  /** We have agreed with a peer, whom we accept, on a connection. */
  met(id: NodeId, { disk, founders }: Origin): void {
    const isNews =
      (disk !== 0 && disk !== this.#disks.get(id)) || (this.#founders === 0 && founders !== 0);
    if (!isNews) return;
    if (disk !== 0) this.#keep(id, disk);
    if (this.#founders === 0) this.#founders = founders;
    this.#remember({
      founders: this.#founders,
      isFounder: this.#own.isFounder,
      disks: this.#disks,
    });
  }

  #keep(id: NodeId, disk: number): void {
    this.#disks.delete(id);
    this.#disks.set(id, disk);
    const [oldest] = this.#disks.keys();
    if (this.#disks.size > maxKnownPeers && oldest !== undefined) this.#disks.delete(oldest);
  }
}

/** The same for the same ids, in whatever order; never 0. */
export function fingerprintOf(founders: readonly NodeId[]): number {
  // FNV-1a: nobody gains by a collision, for certificates prove who is who.
  let hash = 0x811c9dc5;
  for (const character of [...founders].sort((a, b) => a - b).join(" "))
    hash = Math.imul(hash ^ character.charCodeAt(0), 0x01000193);
  return hash >>> 0 || 1;
}
