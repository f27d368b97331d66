import type { Clock, Connection, NodeId, Scheduler } from "@octopii/interfaces";
import type {
  CallTarget,
  Method,
  NotifyOptions,
  OneWayMethod,
  Rpc,
  CallOptions as RpcCallOptions,
  RpcClient,
  StreamMethod,
} from "@octopii/rpc";
import { CoreError } from "../types/errors.ts";
import { type BulkConnection, CallRoute } from "./call-route.ts";

interface Dependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly connectionTo: (member: NodeId) => Connection | null;
  readonly bulkTo: (member: NodeId) => BulkConnection | null;
}

/** Makes RPC calls to members over the node's existing connections. */
export class MemberCalls {
  readonly #rpc: Rpc;
  readonly #dependencies: Dependencies;
  readonly #clients = new WeakMap<Connection, RpcClient>();
  readonly #routes = new WeakMap<BulkConnection, CallRoute>();
  #forServices: MemberCalls | undefined;

  constructor(rpc: Rpc, dependencies: Dependencies) {
    this.#rpc = rpc;
    this.#dependencies = dependencies;
  }

  /**
   * Uses the same connections with other RPC clients. Each client has its own call slots and send
   * queue, so an application's streams cannot use up those of forwarded writes.
   */
  get forServices(): MemberCalls {
    this.#forServices ??= new MemberCalls(this.#rpc, this.#dependencies);
    return this.#forServices;
  }

  /**
   * Sends a control request on the shared connection, without waiting for a connection.
   * @throws {CoreError} `UNAVAILABLE` if there is none.
   */
  callNow<Request, Response>(
    member: NodeId,
    method: Method<Request, Response>,
    request: Request,
    options: RpcCallOptions,
  ): Promise<Response> {
    return this.requireClient(member).call(method, request, options);
  }

  /** Makes a streaming call on the result of {@link requireRoute}. */
  streamNow<Request, Response>(
    member: NodeId,
    method: StreamMethod<Request, Response>,
    requests: Iterable<Request> | AsyncIterable<Request>,
    signal: AbortSignal,
  ): AsyncIterable<Response> {
    return this.requireRoute(member).stream(method, requests, { signal });
  }

  notify<Message>(
    member: NodeId,
    method: OneWayMethod<Message>,
    message: Message,
    options: NotifyOptions,
  ): boolean {
    const connection = this.#dependencies.connectionTo(member);
    return connection !== null && this.#getClient(connection).notify(method, message, options);
  }

  /** @throws {CoreError} `UNAVAILABLE` if there is no connection to the member now. */
  requireClient(member: NodeId): RpcClient {
    const connection = this.#dependencies.connectionTo(member);
    if (connection !== null) return this.#getClient(connection);
    const message = `Cannot reach node ${member}: it is not a member, or it is not connected.`;
    throw new CoreError("OCTOPII_UNAVAILABLE", message);
  }

  /**
   * Returns the target for calls whose traffic grows with the application's load.
   * @throws {CoreError} `UNAVAILABLE` if there is no connection to the member now.
   */
  requireRoute(member: NodeId): CallTarget {
    const { clock, scheduler, bulkTo } = this.#dependencies;
    const shared = this.requireClient(member);
    const bulk = bulkTo(member);
    if (bulk === null) return shared;
    let route = this.#routes.get(bulk);
    if (route === undefined) {
      const getClient = (connection: Connection) => this.#getClient(connection);
      route = new CallRoute(shared.connection, bulk, { clock, scheduler, getClient });
      this.#routes.set(bulk, route);
    }
    return route;
  }

  #getClient(connection: Connection): RpcClient {
    let client = this.#clients.get(connection);
    if (client === undefined) {
      client = this.#rpc.client(connection);
      this.#clients.set(connection, client);
    }
    return client;
  }
}
