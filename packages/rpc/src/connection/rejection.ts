import { isRpcError, RpcError } from "../errors.ts";
import { frameFlags } from "../frames/frame-format.ts";
import { largeMetadataMessage, maxMetadataBytes } from "../frames/metadata.ts";
import type { RequestBody } from "../frames/request-body.ts";
import type { RpcConfig } from "../options.ts";
import type { RpcStatus } from "../status.ts";
import type { Endpoint } from "./endpoint.ts";
import { type ConnectionLoad, smallPayloadBytes } from "./stream-memory.ts";

/** The reason for rejecting a request without running its handler. */
export interface Rejection {
  readonly status: RpcStatus;
  readonly message: string;
}

/** The state of the stream on which a request arrived. */
export interface RequestStream {
  readonly endpoint: Endpoint;
  readonly load: ConnectionLoad;
  readonly closing: boolean;
  hasMemory(): boolean;
}

/** Returns why a request's handler must not run, or null if it may. */
export function findRejection(
  stream: RequestStream,
  body: RequestBody,
  flags: number,
  hasHandler: boolean,
  remainingMs: number,
): Rejection | null {
  const { load } = stream;
  const { config, counters, priorityMethods } = stream.endpoint;
  if ((flags & ~(frameFlags.metadata | frameFlags.stream)) !== 0) {
    return {
      status: "UNIMPLEMENTED",
      message: "The request uses a feature that this server does not support. Upgrade the server.",
    };
  }
  if (stream.closing)
    return {
      status: "UNAVAILABLE",
      message: "The server is closing. Retry later or on another node.",
    };
  if (!hasHandler)
    return { status: "UNIMPLEMENTED", message: `There is no handler for "${body.method}".` };
  if (remainingMs === 0)
    return {
      status: "DEADLINE_EXCEEDED",
      message: `The deadline of "${body.method}" expired before its handler started.`,
    };
  if (load.calls >= config.maxInboundCalls)
    return createLimitRejection("maxInboundCalls", config.maxInboundCalls);
  if (load.bytes + body.payload.length > config.maxInboundBytes)
    return createLimitRejection("maxInboundBytes", config.maxInboundBytes);
  const isSmall = body.payload.length <= smallPayloadBytes;
  if (
    counters.runningHandlers >= config.maxHandlers &&
    !(isSmall && priorityMethods.includes(body.method))
  )
    return createLimitRejection("maxHandlers", config.maxHandlers);
  if (!isSmall && !stream.hasMemory()) return createMemoryRejection(config);
  if (body.metadataBytes <= maxMetadataBytes) return null;
  return { status: "RESOURCE_EXHAUSTED", message: largeMetadataMessage };
}

export function createMemoryRejection(config: RpcConfig): Rejection {
  const message = `The server is overloaded: it has used up its memory budget (maxMemoryBytes is ${config.maxMemoryBytes}, a quarter of it per connection). Make fewer calls at once, or retry later.`;
  return { status: "RESOURCE_EXHAUSTED", message };
}

/**
 * Creates the error that replaces a response for which `limit` leaves no room. If the server as a
 * whole has memory, only this connection is backed up, and a later attempt is likely to succeed.
 * The error then has `details.backlog`. An overloaded server must not invite further work.
 */
export function createDiscardError(
  { config, counters }: Endpoint,
  method: string,
  limit: "maxMemoryBytes" | "maxQueuedBytes",
): RpcError {
  const discarded = `"${method}" ran, but its response was discarded.`;
  if (counters.memoryBytes >= config.maxMemoryBytes) {
    const { status, message } = createMemoryRejection(config);
    return new RpcError(status, `${discarded} ${message}`);
  }
  const share = limit === "maxMemoryBytes" ? ", a quarter of it per connection" : "";
  const message = `${discarded} The server holds too much data for this connection (${limit} is ${config[limit]}${share}). Make fewer calls at once, or use a stream.`;
  return new RpcError("RESOURCE_EXHAUSTED", message, { details: { backlog: true } });
}

/** Whether the server discarded a response only because the caller's connection was backed up. */
export function isBacklogError(error: unknown): boolean {
  return isRpcError(error, "OCTOPII_RPC_RESOURCE_EXHAUSTED") && error.details?.backlog === true;
}

export function createLimitRejection(name: string, limit: number): Rejection {
  return {
    status: "RESOURCE_EXHAUSTED",
    message: `The server is overloaded (${name} is ${limit}). Make fewer calls at once, or retry later.`,
  };
}
