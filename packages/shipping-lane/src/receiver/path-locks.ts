import type { PeerIdentity } from "@octopii/interfaces";
import type { LaneConnection } from "../dependencies.js";
import { createLocalError } from "../error-details.js";

/** A transfer that holds or requests the lock on a path. */
export interface LockRequester {
  readonly connection: LaneConnection;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  /** Aborts the transfer, unless it is being published. */
  readonly abort: (reason: unknown) => void;
}

/** Allows one incoming transfer at a time per destination path. */
export class PathLocks {
  readonly #held = new Map<
    string,
    { readonly holder: LockRequester; readonly released: Promise<void> }
  >();

  /**
   * Locks `path`. A transfer from the same peer on a new connection replaces the current holder,
   * because a crashed sender may reconnect before its old connection times out.
   * @returns a function that releases the lock.
   * @throws {LaneError} `EXISTS` if another transfer holds the lock.
   * @throws the reason of the requester's signal if it aborts while waiting.
   */
  async acquire(path: string, requester: LockRequester): Promise<() => void> {
    for (let held = this.#held.get(path); held !== undefined; held = this.#held.get(path)) {
      const { holder, released } = held;
      if (!holder.signal.aborted && !isReconnection(holder.connection, requester.connection)) {
        throw createLocalError(
          "OCTOPII_LANE_EXISTS",
          `Another transfer to ${path} is in progress.`,
          "another transfer to the same name is in progress",
        );
      }
      const reason = "the sender restarted it on another connection";
      holder.abort(
        createLocalError(
          "OCTOPII_LANE_INTERRUPTED",
          `The transfer to ${path} was aborted: ${reason}.`,
          reason,
        ),
      );
      await released;
      requester.signal.throwIfAborted();
    }
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.#held.set(path, { holder: requester, released });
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
