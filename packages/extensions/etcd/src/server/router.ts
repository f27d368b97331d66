import type { Clock } from "@octopii/interfaces";
import { createEtcdError, createUnimplementedError, toGrpcError } from "./errors.js";
import { GatewayWire } from "./gateway.js";
import { GrpcWire } from "./grpc.js";
import type { Client, HttpRequest } from "./io/listener.js";
import { readPage } from "./read-page.js";
import { type CallHost, ServerCall } from "./server-call.js";
import type { Method, ServiceContext } from "./service.js";

/**
 * A stream that requires a leader ends after this many consecutive checks, one per second, find
 * none. As in etcd, the delay lets streams survive an election, because reconnecting is expensive.
 */
const maxChecksWithoutLeader = 3;

/** As in etcd, the limit of a gRPC message is this much above that of a request. */
const grpcOverheadBytes = 512 * 1024;

const requiresLeader = (headers: HttpRequest["headers"]): boolean =>
  (headers.hasleader ?? headers["grpc-metadata-hasleader"]) === "true";

/** Authorizes each HTTP request, and starts a call of the method that its path names. */
export class Router {
  readonly #context: ServiceContext;
  readonly #host: CallHost;
  readonly #clock: Clock;
  readonly #grpc: ReadonlyMap<string, Method>;
  readonly #gateway: ReadonlyMap<string, Method>;
  readonly #maxMessageBytes: number;
  #checksWithoutLeader = 0;

  constructor(methods: readonly Method[], context: ServiceContext, host: CallHost, clock: Clock) {
    this.#context = context;
    this.#host = host;
    this.#clock = clock;
    this.#maxMessageBytes = host.maxRequestBytes + grpcOverheadBytes;
    this.#grpc = new Map(methods.map((method) => [method.path, method]));
    this.#gateway = new Map(
      methods.flatMap((method) => method.gateway.map((path) => [path, method] as const)),
    );
  }

  route(request: HttpRequest): void {
    const { url, headers, stream, client } = request;
    const isGrpc = stream && headers["content-type"]?.startsWith("application/grpc");
    const path = isGrpc ? url : /^\/v3(?:beta)?\/([^?]*)/.exec(url)?.[1];
    if (path === undefined) return void this.#servePage(request);
    const method = (isGrpc ? this.#grpc : this.#gateway).get(path);
    const isStream = method !== undefined && !("unary" in method);
    const wire = isGrpc
      ? new GrpcWire(stream, this.#maxMessageBytes)
      : new GatewayWire(request, isStream, this.#maxMessageBytes);
    const authorize = (access: Method["access"], details?: object): void => {
      this.#authorize(client, access);
      if (access === "read" || method === undefined) return;
      this.#context.node.cluster.authorizeCommand({
        context: client && { peer: client.peer, metadata: {} },
        access: details ? "audited" : "read-write",
        command: method.path,
        details: client ? details : { ...details, isAnonymous: true },
      });
    };
    try {
      if (method === undefined) throw createUnimplementedError(url);
      if (request.method !== "POST") throw createUnimplementedError(`${request.method} requests`);
      if (this.#context.signal.aborted) throw createEtcdError("CLOSED");
      // Reject browsers, which are the only clients that send `Origin`. Otherwise any web page
      // could write keys by posting to a local port.
      if (headers.origin !== undefined) throw createEtcdError("PERMISSION_DENIED");
      authorize(method.access);
      if (requiresLeader(headers) && this.#context.node.cluster.leader === null)
        throw createEtcdError("UNAVAILABLE");
      new ServerCall(method, headers, authorize, wire, this.#host).start();
    } catch (error) {
      wire.input.resume();
      wire.end(toGrpcError(error));
    }
  }

  /**
   * Runs periodically. Ends the calls whose client certificate was revoked or has expired. If the
   * leader has been missing for a while, also ends the streams that set `hasleader`.
   */
  checkCalls(): void {
    const hasLeader = this.#context.node.cluster.leader !== null;
    this.#checksWithoutLeader = hasLeader ? 0 : this.#checksWithoutLeader + 1;
    const isLeaderLost = this.#checksWithoutLeader >= maxChecksWithoutLeader;
    for (const call of this.#host.calls) {
      try {
        call.authorize(call.method.access);
        call.checkRequestTimeout(this.#clock);
        if (isLeaderLost && !("unary" in call.method) && requiresLeader(call.metadata))
          throw createEtcdError("UNAVAILABLE");
      } catch (error) {
        call.interrupt(error);
      }
    }
  }

  #authorize(client: Client | undefined, access: Method["access"]): void {
    if (client === undefined) return;
    if (this.#clock.wallTime() > client.notAfterMs) throw createEtcdError("PERMISSION_DENIED");
    const operation = access === "read" ? "query" : "propose";
    this.#context.node.cluster.checkPermission(client.peer, operation);
  }

  async #servePage(request: HttpRequest): Promise<void> {
    const { input, output } = request;
    const [path = "", query] = request.url.split("?");
    input.resume();
    try {
      this.#authorize(request.client, "read");
      const { status, body } = await readPage(this.#context, path, new URLSearchParams(query));
      if (output.destroyed) return;
      const isText = typeof body === "string";
      request.respond(status, isText ? { "content-type": "text/plain; charset=utf-8" } : undefined);
      output.end(isText ? body : JSON.stringify(body));
    } catch (error) {
      new GatewayWire(request, false, 0).end(toGrpcError(error));
    }
  }
}
