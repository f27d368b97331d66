import type { NodeId } from "@octopii/interfaces";
import type { LinkDependencies } from "./link-types.ts";

const maxIncarnations = 8;
/** One delayed handshake of a stopped process looks like two returns, so more are required. */
const minReturns = 4;
/** A process without a connection dials again within seconds, so it is gone after this long. */
const ttlMs = 30_000;

/**
 * Detects two running processes with one node ID. After a restart, the earlier incarnation never
 * returns, whereas the handshakes of two processes alternate. That also holds for a cloned
 * directory, which its storage ID does not reveal.
 */
export class DuplicateDetector {
  readonly #peerId: NodeId;
  readonly #dependencies: Pick<LinkDependencies, "clock" | "logger">;
  /** The latest incarnations, newest first. */
  #seen: { readonly incarnation: number; readonly address: string }[] = [];
  #returns = 0;
  #returnedAt = Number.NEGATIVE_INFINITY;

  constructor(peerId: NodeId, dependencies: Pick<LinkDependencies, "clock" | "logger">) {
    this.#peerId = peerId;
    this.#dependencies = dependencies;
  }

  get isDetected(): boolean {
    return this.#returns >= minReturns && this.#dependencies.clock.now() - this.#returnedAt < ttlMs;
  }

  /** Records a handshake message that came from `address`. */
  observe(incarnation: number, address: string): void {
    const [previous] = this.#seen;
    if (previous?.incarnation === incarnation) return;
    const others = this.#seen.filter((seen) => seen.incarnation !== incarnation);
    const hasReturned = others.length < this.#seen.length;
    this.#seen = [{ incarnation, address }, ...others].slice(0, maxIncarnations);
    if (!hasReturned) return;
    const { clock, logger } = this.#dependencies;
    this.#returns = clock.now() - this.#returnedAt < ttlMs ? this.#returns + 1 : 1;
    this.#returnedAt = clock.now();
    if (this.#returns === minReturns)
      logger.warn(
        { peer: this.#peerId, addresses: [previous?.address, address] },
        "Two processes use one node ID; stop the one that is not at the member's address",
      );
  }
}
