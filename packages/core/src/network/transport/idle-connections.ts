import { isThenable, returnToBacklog } from "@octopii/common";
import type { Connection, NodeId, Scheduler, Stream, Timer } from "@octopii/interfaces";

/** Longer than a dialer normally needs to choose between QUIC and TCP. */
const maxIdleMs = 1_000;
/** A member needs one, but those of its previous runs stay open until they time out. */
const maxIdlePerNode = 4;

/**
 * Withholds a node's incoming TCP connection from the listener until it opens a stream.
 *
 * Nodes open TCP connections that never carry a stream: one that loses the race against QUIC (see
 * `DualDialer`), and one that only detects the death of the peer's process. These would use up the
 * listener's connection limits. Each node may therefore keep a few idle connections. Any other is
 * passed on after `maxIdleMs`, so that the limits cannot be bypassed.
 */
export class IdleConnections {
  readonly #scheduler: Scheduler;
  readonly #counts = new Map<NodeId, number>();
  #onConnection: ((connection: Connection) => unknown) | null;

  constructor(onConnection: (connection: Connection) => void, scheduler: Scheduler) {
    this.#onConnection = onConnection;
    this.#scheduler = scheduler;
  }

  /**
   * @param hasQuic - Whether the listener also accepts QUIC. If not, TCP cannot lose a race.
   * @returns The result of `onConnection`, or a promise of it, for which the transport's streams
   *   wait.
   */
  add(connection: Connection, hasQuic: boolean): unknown {
    const { nodeId } = connection.peer;
    const isReserved = nodeId !== null && (this.#counts.get(nodeId) ?? 0) < maxIdlePerNode;
    // A client dials only TCP, and must receive a rejection before it sends a request.
    if (nodeId === null || (!isReserved && !hasQuic)) return this.#deliverConnection(connection);
    let timer: Timer | null = null;
    let isIdle = true;
    const release = (): void => {
      timer?.cancel();
      if (isIdle && isReserved) this.#count(nodeId, -1);
      isIdle = false;
    };
    void connection.closed.then(release);
    return new Promise((resolve) => {
      if (isReserved) this.#count(nodeId, 1);
      else
        timer = this.#scheduler.setTimer(maxIdleMs, () =>
          resolve(this.#deliverConnection(connection)),
        );
      connection.onStream = (stream) => {
        release();
        const result = this.#deliverConnection(connection);
        resolve(result);
        return isThenable(result) ? returnToBacklog : deliverStream(connection, stream);
      };
    });
  }

  /**
   * From now on, closes an idle connection instead of passing it on. The others stay open, or
   * members would take a node that is still draining for a killed one.
   */
  close(): void {
    this.#onConnection = null;
  }

  #deliverConnection(connection: Connection): unknown {
    connection.onStream = null;
    if (this.#onConnection === null) return connection.close(0, "listener closed");
    return this.#onConnection(connection);
  }

  #count(nodeId: NodeId, change: number): void {
    const count = (this.#counts.get(nodeId) ?? 0) + change;
    if (count === 0) this.#counts.delete(nodeId);
    else this.#counts.set(nodeId, count);
  }
}

/** Delivers a stream that arrived before the connection had an owner, as the transport would. */
export function deliverStream(connection: Connection, stream: Stream): void {
  if (connection.onStream !== null) return connection.onStream(stream);
  stream.reset(0);
  stream.stop(0);
}
