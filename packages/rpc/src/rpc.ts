import {
  aConnection,
  arrayOf,
  aStream,
  aString,
  boolean,
  checkArgument,
  checkDependencies,
  checkOptions,
  DeadlineQueue,
  withMethods,
} from "@octopii/common";
import type { Clock, Connection, Logger, Scheduler, Stream } from "@octopii/interfaces";
import { createDefaultLogger, systemClock, systemScheduler } from "@octopii/system";
import { setCodecLimits } from "./codecs/service-codec.ts";
import {
  type CloseOptions,
  ConnectionClient,
  closeRules,
  getCloseDeadline,
  type RpcClient,
} from "./connection/client.ts";
import { rejectStream } from "./connection/frame-stream.ts";
import { RpcServer } from "./connection/server.ts";
import { rpcStreamCodes } from "./frames/frame-format.ts";
import { type RpcOptions, resolveRpcOptions } from "./options.ts";
import { createRouter, type RpcRouter } from "./router.ts";
import { createCounters, type RpcStats } from "./stats.ts";

/** The dependencies of an RPC endpoint. */
export interface RpcDependencies {
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: Node's timers and event loop. */
  readonly scheduler?: Scheduler;
  /** Default: prints warnings and errors to stderr. */
  readonly logger?: Logger;
  /** Default: a new, empty router. */
  readonly router?: RpcRouter;
  /**
   * Methods that are served even when `maxHandlers` or `maxMemoryBytes` is reached, such as health
   * checks. Their requests must be at most 1 KiB, and their responses small. Default: none.
   */
  readonly priorityMethods?: readonly string[];
}

/** Options of {@link Rpc.close}. */
export interface RpcCloseOptions extends CloseOptions {
  /**
   * Also waits until the peers have read all responses. Set it if the connections are closed next,
   * which discards the responses that are still in transit. Requests in transit then fail with the
   * outcome `failed`, and channels send their new calls elsewhere at once. Default: false.
   */
  readonly waitForPeers?: boolean;
}

/**
 * An RPC endpoint, which serves and makes calls on any number of connections. It holds one timer
 * and no threads or handles.
 *
 * To share a connection with another protocol, call `acceptStream(stream, connection)` in its
 * `onStream`.
 */
export interface Rpc {
  /** The registry of this endpoint's handlers. */
  readonly router: RpcRouter;
  /**
   * Serves calls on `stream` if it uses the RPC protocol. Call this from `onStream` when the
   * connection carries several protocols.
   * @returns false, without touching the stream, if it uses another protocol.
   */
  acceptStream(stream: Stream, connection: Connection): boolean;
  /**
   * Serves calls on a dedicated connection. Sets its `onStream` and rejects streams of other
   * protocols.
   */
  serve(connection: Connection): void;
  /** Creates a client for the connection's peer. The client opens its stream on the first call. */
  client(connection: Connection): RpcClient;
  stats(): RpcStats;
  /**
   * Rejects new requests, ends `cancelOnClose` streams, waits for other calls and streams, then
   * closes all clients. Work that is unfinished at the timeout is aborted. Does not close
   * connections. Idempotent.
   */
  close(options?: RpcCloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Creates an RPC endpoint. It is idle until it is given a connection.
 * @throws {RangeError} listing every invalid option.
 */
export function createRpc(dependencies: RpcDependencies = {}, options: RpcOptions = {}): Rpc {
  checkDependencies("createRpc()", dependencies, {
    router: withMethods("a router", "find", "findOneWay", "findStream"),
    priorityMethods: arrayOf(aString),
  });
  const {
    clock = systemClock,
    scheduler = systemScheduler,
    logger = createDefaultLogger(),
    router = createRouter(),
    priorityMethods = [],
  } = dependencies;
  const config = resolveRpcOptions(options);
  const counters = createCounters();
  const deadlines = new DeadlineQueue(clock, scheduler);
  setCodecLimits(router, config);
  const endpoint = { config, clock, scheduler, logger, counters, deadlines, priorityMethods };
  const server = new RpcServer(endpoint, router);
  const clients = new Set<ConnectionClient>();
  let closed: Promise<void> | null = null;

  /** Closes the clients last, because running handlers may still use them. */
  const closeBy = async (deadline: number, waitForPeers: boolean): Promise<void> => {
    await server.close(deadline, waitForPeers);
    await Promise.all([...clients].map((client) => client.closeBy(deadline)));
    deadlines.release();
  };

  return {
    router,
    acceptStream(stream, connection) {
      checkArgument("acceptStream()", "stream", stream, aStream);
      checkArgument("acceptStream()", "connection", connection, aConnection);
      return server.accept(stream, connection);
    },
    serve(connection) {
      checkArgument("serve()", "connection", connection, aConnection);
      connection.onStream = (stream) => {
        if (!server.accept(stream, connection)) rejectStream(stream, rpcStreamCodes.closed);
      };
    },
    client(connection) {
      checkArgument("client()", "connection", connection, aConnection);
      const client: ConnectionClient = new ConnectionClient(endpoint, connection, () =>
        clients.delete(client),
      );
      clients.add(client);
      setCodecLimits(client, config);
      // A late client is closed instead of refused, so that its calls reject normally.
      if (closed !== null) void client.closeBy(clock.now());
      return client;
    },
    stats: () => ({ ...counters }),
    async close(closeOptions = {}) {
      checkOptions("close()", closeOptions, { ...closeRules, waitForPeers: boolean });
      closed ??= closeBy(
        getCloseDeadline(endpoint, closeOptions),
        closeOptions.waitForPeers ?? false,
      );
      await closed;
    },
    [Symbol.asyncDispose]() {
      return this.close();
    },
  };
}
