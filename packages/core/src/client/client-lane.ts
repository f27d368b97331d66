import {
  anAsyncIterable,
  anObject,
  aPath,
  aSignal,
  aString,
  aUint8Array,
  between,
  checkArgument,
  checkOptions,
  copyError,
  defineErrorGuard,
  integer,
  noopLogger,
  rule,
  stampBytes,
  withSource,
} from "@octopii/common";
import type { CodedErrorGuard, Connection, NodeId } from "@octopii/interfaces";
import type { Channel } from "@octopii/rpc/channel";
import type {
  FetchOptions,
  LaneError,
  SendDirectoryOptions,
  SendOptions,
  ShippingLane,
  ShippingLaneStats,
  TransferResult,
} from "@octopii/shipping-lane";
import { anchorPath } from "@octopii/system";
import { copyMetadata } from "../network/copy-metadata.ts";
import { loadLane } from "../network/load-lane.ts";
import type { CoreError } from "../types/errors.ts";
import type { ClientContext } from "./client-context.ts";
import { LaneConnections } from "./lane-connections.ts";

/** The option that a client adds to those of the shipping lane. */
interface ClientTransferOptions {
  /** How long to wait for a connection to the member. Default: the client's `requestTimeoutMs`. */
  readonly connectTimeoutMs?: number;
}

/** The result of a transfer, and the ID of the member on its other side. */
type WithMember<Result> = Result & { readonly member: NodeId };

/**
 * Bulk transfer between a client and the members that set `allowLaneClients`.
 *
 * A transfer is with one member, and is neither replicated nor repeated on another. Pass the
 * member's ID, or `"any"` for one that responds. The result has that ID as `member`, and a
 * `LaneError` as `details.member`. To resume an interrupted transfer, repeat the call with it.
 *
 * A member that is not in `addresses` is looked up, which needs the permission `status`. Transfers
 * have their own connections, which count toward `maxClients` and close after an idle second.
 * Closing the client aborts them with `OCTOPII_LANE_CLOSED`.
 */
export interface ClientLane {
  /**
   * Sends a file. Resolves once the member's `onOffer` has accepted it and it has been verified and
   * saved there. Needs the role `read-write` or `admin`.
   * @throws {LaneError} as `ShippingLane.sendFile`; `REJECTED` also if the client is not permitted.
   * @throws {CoreError} `UNAVAILABLE`, `IDENTITY_REJECTED`, `TOO_MANY_CLIENTS` or `CLOSED`; nothing
   *   was sent.
   */
  sendFile(
    member: NodeId | "any",
    path: string,
    options?: SendOptions & ClientTransferOptions,
  ): Promise<WithMember<TransferResult>>;
  /** Like {@link ClientLane.sendFile}, for a directory; see `ShippingLane.sendDirectory`. */
  sendDirectory(
    member: NodeId | "any",
    path: string,
    options?: SendDirectoryOptions & ClientTransferOptions,
  ): Promise<WithMember<Awaited<ReturnType<ShippingLane["sendDirectory"]>>>>;
  /**
   * Like {@link ClientLane.sendFile}, for bytes in memory. They are not copied: do not modify them
   * until the promise settles.
   */
  sendBytes(
    member: NodeId | "any",
    bytes: Uint8Array,
    options: SendOptions & ClientTransferOptions & { readonly name: string },
  ): Promise<WithMember<TransferResult>>;
  /** Like {@link ClientLane.sendFile}, for an async iterable; see `ShippingLane.sendStream`. */
  sendStream(
    member: NodeId | "any",
    source: AsyncIterable<Uint8Array>,
    options: SendOptions & ClientTransferOptions & { readonly name: string },
  ): Promise<WithMember<TransferResult>>;
  /**
   * Requests the file `name` from the member's `onRequest`. Resolves once it is verified and
   * durable at `path`, whose directory must exist. Every role may fetch. `"any"` does not search
   * for a member that has the file.
   * @throws {LaneError} as `ShippingLane.fetchFile`.
   * @throws {CoreError} as {@link ClientLane.sendFile}.
   */
  fetchFile(
    member: NodeId | "any",
    name: string,
    path: string,
    options?: FetchOptions & ClientTransferOptions,
  ): Promise<WithMember<TransferResult>>;
  /** Removes the partial files of interrupted fetches; see `ShippingLane.cleanUp`. */
  cleanUp(directory: string): Promise<number>;
  stats(): ShippingLaneStats;
}

const aMember = rule('a node ID or "any"', (value) => value === "any" || integer(1).accepts(value));
const connectRules = { connectTimeoutMs: between(0, Number.MAX_SAFE_INTEGER), signal: aSignal };

/** Importing the package's own guard would load the package. */
const isLaneError: CodedErrorGuard<LaneError> = defineErrorGuard("LaneError");

const unusedStats: ShippingLaneStats = Object.freeze({
  sending: 0,
  waiting: 0,
  receiving: 0,
  sent: 0,
  sendFailures: 0,
  rejectedStreams: 0,
});

/** Runs a client's transfers on a lane that it loads for the first of them. */
export class ClientTransfers {
  readonly #context: ClientContext;
  readonly #connections: LaneConnections;
  #lane: ShippingLane | null = null;
  #closedError: CoreError | null = null;

  readonly methods: ClientLane = {
    sendFile: async (member, path, options = {}) => {
      const file = this.#anchor("sendFile()", "path", path);
      return this.#run("sendFile()", member, options, (lane, connection, laneOptions) =>
        lane.sendFile(connection, file, laneOptions),
      );
    },
    sendDirectory: async (member, path, options = {}) => {
      const root = this.#anchor("sendDirectory()", "path", path);
      return this.#run("sendDirectory()", member, options, (lane, connection, laneOptions) =>
        lane.sendDirectory(connection, root, laneOptions),
      );
    },
    sendBytes: async (member, bytes, options) => {
      checkArgument("sendBytes()", "bytes", bytes, aUint8Array);
      const stamped = stampBytes(bytes);
      return this.#run("sendBytes()", member, options, (lane, connection, laneOptions) =>
        lane.sendBytes(connection, stamped, laneOptions),
      );
    },
    sendStream: async (member, source, options) => {
      checkArgument("sendStream()", "source", source, anAsyncIterable);
      return withSource("sendStream()", source, (taken) =>
        this.#run("sendStream()", member, options, (lane, connection, laneOptions) =>
          lane.sendStream(connection, taken, laneOptions),
        ),
      );
    },
    fetchFile: async (member, name, path, options = {}) => {
      checkArgument("fetchFile()", "name", name, aString);
      const file = this.#anchor("fetchFile()", "path", path);
      return this.#run("fetchFile()", member, options, (lane, connection, laneOptions) =>
        lane.fetchFile(connection, name, file, laneOptions),
      );
    },
    cleanUp: async (directory) => {
      const root = this.#anchor("cleanUp()", "directory", directory);
      return (await this.#getLane()).cleanUp(root);
    },
    stats: () => this.#lane?.stats() ?? unusedStats,
  };

  constructor(channel: Channel, context: ClientContext) {
    this.#context = context;
    this.#connections = new LaneConnections(channel, context);
  }

  /** Aborts all transfers, and resolves once their files are closed. */
  async close(error: CoreError): Promise<void> {
    this.#closedError = error;
    this.#connections.close(error);
    await this.#lane?.close();
  }

  #anchor(caller: string, name: string, path: string): string {
    checkArgument(caller, name, path, aPath);
    return anchorPath(path, this.#context.fileSystem);
  }

  async #getLane(): Promise<ShippingLane> {
    const createLane = await loadLane();
    if (this.#closedError !== null) throw this.#closedError;
    const {
      clock,
      idleScheduler: scheduler,
      random,
      fileSystem,
      logger = noopLogger,
    } = this.#context;
    this.#lane ??= createLane({ clock, scheduler, random, fileSystem, logger });
    return this.#lane;
  }

  async #run<Options extends ClientTransferOptions & Pick<SendOptions, "signal">, Result>(
    caller: string,
    member: NodeId | "any",
    options: Options,
    transfer: (
      lane: ShippingLane,
      connection: Connection,
      laneOptions: Omit<Options, "connectTimeoutMs">,
    ) => Promise<Result>,
  ): Promise<WithMember<Result>> {
    checkArgument(caller, "member", member, aMember);
    checkArgument(caller, "options", options, anObject);
    const { connectTimeoutMs = this.#context.requestTimeoutMs, ...laneOptions } =
      copyMetadata(options);
    const { signal } = options;
    checkOptions(caller, { connectTimeoutMs, signal }, connectRules);
    const { hold } = this.#context;
    const lease = await hold.during(this.#connections.acquire(member, connectTimeoutMs, signal));
    const id = lease.connection.peer.nodeId as NodeId;
    let isInterrupted = false;
    hold.begin();
    try {
      const result = await transfer(await this.#getLane(), lease.connection, laneOptions);
      return { ...result, member: id };
    } catch (error) {
      if (!isLaneError(error)) throw error;
      isInterrupted = error.code === "OCTOPII_LANE_INTERRUPTED";
      if (isInterrupted && error.outcome === "failed")
        await this.#connections.checkAdmitted(lease.connection);
      throw copyError(error, { details: { ...error.details, member: id } });
    } finally {
      hold.end();
      lease.release(isInterrupted);
    }
  }
}
