import type { Connection, NodeId } from "@octopii/interfaces";
import type {
  Method,
  NotifyOptions,
  OneWayMethod,
  Rpc,
  CallOptions as RpcCallOptions,
  RpcClient,
  StreamMethod,
} from "@octopii/rpc";
import { CoreError } from "../types/errors.js";

/** Makes RPC calls to members over the node's existing connections. */
export class MemberCalls {
  readonly #rpc: Rpc;
  readonly #connectionTo: (member: NodeId) => Connection | null;
  readonly #clients = new WeakMap<Connection, RpcClient>();

  constructor(rpc: Rpc, connectionTo: (member: NodeId) => Connection | null) {
    this.#rpc = rpc;
    this.#connectionTo = connectionTo;
  }

  /**
   * Sends the request without waiting for a connection.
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

  /** Like {@link callNow}, for a streaming call. */
  streamNow<Request, Response>(
    member: NodeId,
    method: StreamMethod<Request, Response>,
    requests: Iterable<Request> | AsyncIterable<Request>,
    signal: AbortSignal,
  ): AsyncIterable<Response> {
    return this.requireClient(member).stream(method, requests, { signal });
  }

  notify<Message>(
    member: NodeId,
    method: OneWayMethod<Message>,
    message: Message,
    options: NotifyOptions,
  ): boolean {
    const connection = this.#connectionTo(member);
    return connection !== null && this.#clientFor(connection).notify(method, message, options);
  }

  /** @throws {CoreError} `UNAVAILABLE` if there is no connection to the member now. */
  requireClient(member: NodeId): RpcClient {
    const connection = this.#connectionTo(member);
    if (connection !== null) return this.#clientFor(connection);
    const message = `Cannot reach node ${member}: it is not a member, or it is not connected.`;
    throw new CoreError("OCTOPII_UNAVAILABLE", message);
  }

  #clientFor(connection: Connection): RpcClient {
    let client = this.#clients.get(connection);
    if (client === undefined) {
      client = this.#rpc.client(connection);
      this.#clients.set(connection, client);
    }
    return client;
  }
}
