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
  LaneError,
  SendOptions,
  ShippingLane,
  ShippingLaneStats,
} from "@octopii/shipping-lane";
import { anchorPath } from "@octopii/system";
import { copyMetadata } from "../network/copy-metadata.ts";
import { loadLane } from "../network/load-lane.ts";
import type { ClientLane, ClientTransferOptions } from "../types/client-lane.ts";
import type { CoreError } from "../types/errors.ts";
import type { ClientContext } from "./client-context.ts";
import { LaneConnections } from "./lane-connections.ts";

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
  ): Promise<Result & { readonly member: NodeId }> {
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
