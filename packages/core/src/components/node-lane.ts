import {
  anAsyncIterable,
  anObject,
  aPath,
  aUint8Array,
  checkArgument,
  integer,
  withStream,
} from "@octopii/common";
import type { Connection, NodeId } from "@octopii/interfaces";
import type {
  SendOptions,
  ShippingLane,
  ShippingLaneStats,
  TransferResult,
} from "@octopii/shipping-lane";
import type { CallOptions } from "../types/call-options.js";
import { CoreError } from "../types/errors.js";

/** Options of {@link NodeLane.sendFile}. */
export interface NodeSendOptions extends SendOptions {
  /** How long to wait for a connection to the member. Default: the node's `requestTimeoutMs`. */
  readonly connectTimeoutMs?: number;
}

/**
 * Bulk transfer to other members over the node's existing connections. Incoming transfers, from
 * members and clients, go to `NodeDependencies.onOffer`.
 */
export interface NodeLane {
  /**
   * Sends a file. Resolves once the member's `onOffer` has accepted it and it has been verified and
   * saved there.
   * @throws {LaneError} as `ShippingLane.sendFile`.
   * @throws {CoreError} `UNAVAILABLE` or `CLOSED`; nothing was sent.
   */
  sendFile(member: NodeId, path: string, options?: NodeSendOptions): Promise<TransferResult>;
  /** Like {@link NodeLane.sendFile}, for a directory; see `ShippingLane.sendDirectory`. */
  sendDirectory(
    member: NodeId,
    path: string,
    options?: NodeSendOptions,
  ): ReturnType<ShippingLane["sendDirectory"]>;
  /**
   * Like {@link NodeLane.sendFile}, for bytes in memory. They are not copied: do not modify them
   * until the promise settles.
   */
  sendBytes(
    member: NodeId,
    bytes: Uint8Array,
    options: NodeSendOptions & { readonly name: string },
  ): Promise<TransferResult>;
  /**
   * Like {@link NodeLane.sendFile}, for any async iterable of bytes, such as a Node.js or web
   * stream; see `ShippingLane.sendStream`.
   */
  sendStream(
    member: NodeId,
    source: AsyncIterable<Uint8Array>,
    options: NodeSendOptions & { readonly name: string },
  ): Promise<TransferResult>;
  /**
   * Removes the partial files of interrupted transfers from a directory; see
   * `ShippingLane.cleanUp`.
   */
  cleanUp(directory: string): Promise<number>;
  stats(): ShippingLaneStats;
}

/** Retries `getConnection` until it returns a connection or the deadline passes. */
type Connect = (
  getConnection: (peers: ConnectedPeers) => Connection,
  options: CallOptions,
) => Promise<Connection>;

/** Looks up the current connection to a member. */
export interface ConnectedPeers {
  connectionTo(member: NodeId): Connection | null;
}

/** Adapts a {@link ShippingLane} to take member IDs instead of connections. */
export class MemberLane implements NodeLane {
  readonly #lane: ShippingLane;
  readonly #connect: Connect;

  constructor(lane: ShippingLane, connect: Connect) {
    this.#lane = lane;
    this.#connect = connect;
  }

  async sendFile(
    member: NodeId,
    path: string,
    options: NodeSendOptions = {},
  ): Promise<TransferResult> {
    checkArgument("sendFile()", "member", member, integer(1));
    checkArgument("sendFile()", "path", path, aPath);
    checkArgument("sendFile()", "options", options, anObject);
    const { connectTimeoutMs, ...sendOptions } = options;
    return this.#lane.sendFile(await this.#connectionTo(member, options), path, sendOptions);
  }

  async sendDirectory(
    member: NodeId,
    path: string,
    options: NodeSendOptions = {},
  ): ReturnType<ShippingLane["sendDirectory"]> {
    checkArgument("sendDirectory()", "member", member, integer(1));
    checkArgument("sendDirectory()", "path", path, aPath);
    checkArgument("sendDirectory()", "options", options, anObject);
    const { connectTimeoutMs, ...sendOptions } = options;
    return this.#lane.sendDirectory(await this.#connectionTo(member, options), path, sendOptions);
  }

  async sendBytes(
    member: NodeId,
    bytes: Uint8Array,
    options: NodeSendOptions & { readonly name: string },
  ): Promise<TransferResult> {
    checkArgument("sendBytes()", "member", member, integer(1));
    checkArgument("sendBytes()", "bytes", bytes, aUint8Array);
    checkArgument("sendBytes()", "options", options, anObject);
    const { connectTimeoutMs, ...sendOptions } = options;
    return this.#lane.sendBytes(await this.#connectionTo(member, options), bytes, sendOptions);
  }

  async sendStream(
    member: NodeId,
    source: AsyncIterable<Uint8Array>,
    options: NodeSendOptions & { readonly name: string },
  ): Promise<TransferResult> {
    checkArgument("sendStream()", "member", member, integer(1));
    checkArgument("sendStream()", "source", source, anAsyncIterable);
    checkArgument("sendStream()", "options", options, anObject);
    const { connectTimeoutMs, ...sendOptions } = options;
    return withStream(source, async () =>
      this.#lane.sendStream(await this.#connectionTo(member, options), source, sendOptions),
    );
  }

  cleanUp(directory: string): Promise<number> {
    return this.#lane.cleanUp(directory);
  }

  stats(): ShippingLaneStats {
    return this.#lane.stats();
  }

  #connectionTo(
    member: NodeId,
    { connectTimeoutMs, signal }: NodeSendOptions,
  ): Promise<Connection> {
    const options: CallOptions = {
      ...(connectTimeoutMs !== undefined && { timeoutMs: connectTimeoutMs }),
      ...(signal !== undefined && { signal }),
    };
    return this.#connect((peers) => {
      const connection = peers.connectionTo(member);
      if (connection !== null) return connection;
      const message = `Cannot send to node ${member}: it is not another member of the cluster, or it is not connected.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message);
    }, options);
  }
}
