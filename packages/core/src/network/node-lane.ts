import {
  anAsyncIterable,
  anObject,
  aPath,
  aString,
  aUint8Array,
  checkArgument,
  integer,
  stampBytes,
  toAbortError,
  withSource,
} from "@octopii/common";
import type { Connection, FileSystem, NodeId } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import {
  type FetchOptions,
  isLaneError,
  type SendDirectoryOptions,
  type SendOptions,
  type ShippingLane,
  type ShippingLaneStats,
  type TransferResult,
} from "@octopii/shipping-lane";
import { anchorPath } from "@octopii/system";
import type { CallOptions } from "../types/call-options.js";
import { CoreError } from "../types/errors.js";
import { copyMetadata } from "./copy-metadata.js";

/** Options of {@link NodeLane.sendFile}. */
export interface NodeSendOptions extends SendOptions {
  /** How long to wait for a connection to the member. Default: the node's `requestTimeoutMs`. */
  readonly connectTimeoutMs?: number;
}

/**
 * Bulk transfer to and from other members. Incoming transfers go to `NodeDependencies.onOffer`, and
 * requests for files to `NodeDependencies.onRequest`.
 *
 * With the transport `auto`, files, directories and bytes use TCP. If TCP fails, they are offered
 * again and resume on QUIC, unless the member may already have published them. If QUIC fails,
 * they resume once the member has reconnected, within `connectTimeoutMs`.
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
    options?: NodeSendOptions & SendDirectoryOptions,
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
   * Requests the file `name` from another member's `onRequest`. Resolves once it is verified and
   * durable at `path`, whose directory must exist.
   * @throws {LaneError} as `ShippingLane.fetchFile`.
   * @throws {CoreError} `UNAVAILABLE` or `CLOSED`; nothing was requested.
   */
  fetchFile(
    member: NodeId,
    name: string,
    path: string,
    options?: FetchOptions & Pick<NodeSendOptions, "connectTimeoutMs">,
  ): Promise<TransferResult>;
  /**
   * Removes the partial files of interrupted transfers from a directory; see
   * `ShippingLane.cleanUp`.
   */
  cleanUp(directory: string): Promise<number>;
  stats(): ShippingLaneStats;
}

/** Looks up the current connections to a member. */
export type ConnectedPeers = Pick<RaftMember["peers"], "connectionTo" | "bulkTo">;

/** Retries `find` until it returns and `member` is a member, or the deadline passes. */
type Connect = <Found>(
  member: NodeId,
  find: (peers: ConnectedPeers) => Found,
  options: CallOptions,
) => Promise<Found>;

/** The connections to a member. */
interface Route {
  /** The main connection, which also carries Raft's heartbeats. It normally uses QUIC. */
  readonly shared: Connection;
  /** A second connection over TCP, which is faster for large data. Null if there is none. */
  readonly bulk: ReturnType<ConnectedPeers["bulkTo"]>;
}

/** How often a transfer resumes on a new shared connection before it fails. */
const maxReroutes = 3;

/** Adapts a {@link ShippingLane} to take member IDs instead of connections. */
export function createNodeLane(
  lane: ShippingLane,
  fileSystem: FileSystem,
  connect: Connect,
): NodeLane {
  return {
    async sendFile(member, path, options = {}) {
      checkArgument("sendFile()", "member", member, integer(1));
      checkArgument("sendFile()", "path", path, aPath);
      checkArgument("sendFile()", "options", options, anObject);
      const { connectTimeoutMs, ...sendOptions } = copyMetadata(options);
      const file = anchorPath(path, fileSystem);
      return send(connect, member, options, (over) => lane.sendFile(over, file, sendOptions));
    },
    async sendDirectory(member, path, options = {}) {
      checkArgument("sendDirectory()", "member", member, integer(1));
      checkArgument("sendDirectory()", "path", path, aPath);
      checkArgument("sendDirectory()", "options", options, anObject);
      const { connectTimeoutMs, ...sendOptions } = copyMetadata(options);
      const root = anchorPath(path, fileSystem);
      return send(connect, member, options, (over) => lane.sendDirectory(over, root, sendOptions));
    },
    async sendBytes(member, bytes, options) {
      checkArgument("sendBytes()", "member", member, integer(1));
      checkArgument("sendBytes()", "bytes", bytes, aUint8Array);
      checkArgument("sendBytes()", "options", options, anObject);
      const { connectTimeoutMs, ...sendOptions } = copyMetadata(options);
      const stamped = stampBytes(bytes);
      return send(connect, member, options, (over) => lane.sendBytes(over, stamped, sendOptions));
    },
    async sendStream(member, source, options) {
      checkArgument("sendStream()", "source", source, anAsyncIterable);
      return withSource("sendStream()", source, async (taken) => {
        checkArgument("sendStream()", "member", member, integer(1));
        checkArgument("sendStream()", "options", options, anObject);
        const { connectTimeoutMs, ...sendOptions } = copyMetadata(options);
        // A stream can be read only once, so it could not be sent again if the bulk TCP connection
        // failed. Send it on the member's main connection.
        const { shared } = await findRoute(connect, member, options);
        return lane.sendStream(shared, taken, sendOptions);
      });
    },
    async fetchFile(member, name, path, options = {}) {
      checkArgument("fetchFile()", "member", member, integer(1));
      checkArgument("fetchFile()", "name", name, aString);
      checkArgument("fetchFile()", "path", path, aPath);
      checkArgument("fetchFile()", "options", options, anObject);
      const { connectTimeoutMs, ...fetchOptions } = options;
      const file = anchorPath(path, fileSystem);
      return send(connect, member, options, (over) =>
        lane.fetchFile(over, name, file, fetchOptions),
      );
    },
    cleanUp: (directory) => lane.cleanUp(directory),
    stats: () => lane.stats(),
  };
}

/** Runs a transfer, and repeats it on another connection if its own fails. */
async function send<Result>(
  connect: Connect,
  member: NodeId,
  options: NodeSendOptions,
  transfer: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  let route = await findRoute(connect, member, options);
  for (let reroutes = 0; ; reroutes += 1) {
    const { shared, bulk } = route;
    if (bulk === null) return transfer(shared);
    try {
      return await bulk.use(transfer, isRepeatable);
    } catch (error) {
      if (!isRepeatable(error) || reroutes === maxReroutes) throw error;
      // A certificate alone does not show that the peer has this cluster's ID and the expected data
      // directory. Members check that in a handshake on the shared connection only, so the bulk
      // connection closes with it. If UDP becomes blocked, the transfer therefore fails although
      // TCP works. Resume it once there is a new shared connection.
      const next = await findRoute(connect, member, options).catch(() => null);
      if (options.signal?.aborted) throw toAbortError(options.signal.reason);
      if (next === null || next.shared === shared) throw error;
      route = next;
    }
  }
}

function findRoute(
  connect: Connect,
  member: NodeId,
  { connectTimeoutMs, signal }: NodeSendOptions,
): Promise<Route> {
  const options: CallOptions = {
    ...(connectTimeoutMs !== undefined && { timeoutMs: connectTimeoutMs }),
    ...(signal !== undefined && { signal }),
  };
  return connect(
    member,
    (peers) => {
      const shared = peers.connectionTo(member);
      if (shared !== null) return { shared, bulk: peers.bulkTo(member) };
      const message = `Cannot send to node ${member}: it is not another member of the cluster, or it is not connected.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message);
    },
    options,
  );
}

const isRepeatable = (error: unknown): boolean =>
  isLaneError(error, "OCTOPII_LANE_INTERRUPTED") && error.outcome === "failed";
