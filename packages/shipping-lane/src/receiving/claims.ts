import type { PeerIdentity } from "@octopii/interfaces";
import { localError } from "../facts.js";
import type { LaneConnection } from "../ports.js";

/** A transfer that wants a path. */
export interface Claimant {
  readonly connection: LaneConnection;
  /** Aborts when it has failed. */
  readonly signal: AbortSignal;
  /** Ends it, unless it is being published. */
  readonly giveUp: (reason: unknown) => void;
}

/** The final paths that somebody is receiving to: one transfer for each. */
export class Claims {
  readonly #held = new Map<
    string,
    { readonly holder: Claimant; readonly released: Promise<void> }
  >();

  /**
   * A sender that has crashed is back before its old connection is known to be dead, so its new transfer takes the place of the old one.
   * @returns what releases the path. @throws {LaneError} `EXISTS`; the reason of the claimant's signal
   */
  async claim(path: string, claimant: Claimant): Promise<() => void> {
    for (let held = this.#held.get(path); held !== undefined; held = this.#held.get(path)) {
      const { holder, released } = held;
      if (!holder.signal.aborted && !isReconnection(holder.connection, claimant.connection)) {
        throw localError(
          "OCTOPII_LANE_EXISTS",
          `${path} is being received already.`,
          "another transfer to the same name is under way",
        );
      }
      const reason = "its sender has offered it again on another connection";
      holder.giveUp(
        localError(
          "OCTOPII_LANE_DISCONNECTED",
          `A transfer to ${path} was given up: ${reason}.`,
          reason,
        ),
      );
      await released;
      claimant.signal.throwIfAborted();
    }
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.#held.set(path, { holder: claimant, released });
    return () => {
      this.#held.delete(path);
      release();
    };
  }
}

const isReconnection = (old: LaneConnection, next: LaneConnection): boolean =>
  old !== next && isSamePeer(old.peer, next.peer);
const isSamePeer = (one: PeerIdentity, other: PeerIdentity): boolean =>
  one.name === other.name && one.cluster === other.cluster && one.nodeId === other.nodeId;
