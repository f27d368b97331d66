import type { Connection, Logger, NodeId } from "@octopii/interfaces";
import type { NodeConfig } from "../../types/node-options.ts";
import { tooManyClientsCode } from "./close-codes.ts";

/** How many connections administrators may open beyond `maxClients`. */
const adminConnections = 64;
/**
 * The connections reserved for each node. A member needs one, but those of its previous runs stay
 * open until they time out.
 */
const connectionsPerNode = 8;

/**
 * How far the transport's own limit must exceed `maxClients`. It drops connections before it knows
 * the peer, so it needs room for administrators, members and handshakes.
 */
export const reservedConnections = 1_024;

/**
 * Applies `maxClients` to incoming connections, and reserves more for members and admins. It runs
 * after the TLS handshake, because only the certificate distinguishes these peers, and only an open
 * connection can carry an error code.
 */
export class ConnectionLimit {
  readonly #config: Pick<NodeConfig, "cluster" | "maxClients">;
  readonly #logger: Logger;
  readonly #nodes = new Map<NodeId, number>();
  #clients = 0;
  #hasWarned = false;

  constructor(config: Pick<NodeConfig, "cluster" | "maxClients">, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  /** Counts the connection and returns true, or closes it and returns false. */
  admit(connection: Connection): boolean {
    const { cluster, maxClients } = this.#config;
    const { peer } = connection;
    // `cluster` is null only if the transport has no cluster names, so there is nothing to compare.
    const isOwn = peer.cluster === null || peer.cluster === cluster;
    if (isOwn && peer.nodeId !== null && this.#admitNode(peer.nodeId, connection)) return true;
    const isAdmin = isOwn && peer.role === "admin";
    if (this.#clients < maxClients + (isAdmin ? adminConnections : 0)) {
      this.#clients += 1;
      void connection.closed.then(() => {
        if (--this.#clients <= maxClients / 2) this.#hasWarned = false;
      });
      return true;
    }
    if (!this.#hasWarned)
      this.#logger.warn({ peer: peer.name, maxClients }, "Client rejected: maxClients reached");
    this.#hasWarned = true;
    connection.close(tooManyClientsCode, `maxClients is ${maxClients}`);
    return false;
  }

  #admitNode(id: NodeId, connection: Connection): boolean {
    const count = this.#nodes.get(id) ?? 0;
    if (count >= connectionsPerNode) return false;
    this.#nodes.set(id, count + 1);
    void connection.closed.then(() => {
      const left = (this.#nodes.get(id) ?? 1) - 1;
      if (left === 0) this.#nodes.delete(id);
      else this.#nodes.set(id, left);
    });
    return true;
  }
}
