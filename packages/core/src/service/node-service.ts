import type { Outcome } from "@octopii/interfaces";
import type { RpcContext, RpcRouter } from "@octopii/rpc";
import type { CallOptions, QueryOptions } from "../call-options.js";
import { CoreError } from "../errors.js";
import type { NodeStatus } from "../node/status.js";
import { type OperationMessage, operateMethod } from "../operations/request.js";
import { toRpcError } from "./error-mapping.js";
import {
  proposeMethod,
  queryMethod,
  snapshotMethod,
  staleQueryMethod,
  statusMethod,
} from "./methods.js";

/** What a node offers to others over RPC. */
export interface ServedNode {
  propose(command: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  query(request: Uint8Array, options: QueryOptions): Promise<Uint8Array>;
  operate(message: OperationMessage, options: CallOptions): Promise<void>;
  snapshot(options: CallOptions): Promise<number>;
  status(): NodeStatus;
}

/** How much longer than a command an answer can be: what was stored comes back with something around it. */
const answerRoomBytes = 32 * 1024;

/** Registers a node's methods. */
export function serveNode(router: RpcRouter, node: ServedNode, maxEntryBytes: number): void {
  const checked = async (answer: Promise<Uint8Array>, outcome: Outcome): Promise<Uint8Array> => {
    const bytes = await answer;
    if (bytes.length > maxEntryBytes + answerRoomBytes)
      throw answerTooLarge(bytes.length, maxEntryBytes, outcome);
    return bytes;
  };
  router.handle(
    proposeMethod,
    translated((command: Uint8Array, options) =>
      checked(node.propose(command.slice(), options), "unknown"),
    ),
  );
  router.handle(
    queryMethod,
    translated((request: Uint8Array, options) =>
      checked(node.query(request.slice(), options), "failed"),
    ),
  );
  router.handle(
    staleQueryMethod,
    translated((request: Uint8Array, options) =>
      checked(node.query(request.slice(), { ...options, consistency: "stale" }), "failed"),
    ),
  );
  router.handle(
    operateMethod,
    translated((message: OperationMessage, options) =>
      node.operate(message, withTimeToAnswer(options)),
    ),
  );
  router.handle(
    snapshotMethod,
    translated((_request: unknown, options) => node.snapshot(options)),
  );
  router.handle(statusMethod, () => node.status());
}

/**
 * Passes on the caller's deadline and cancellation, and gives errors the form in which they travel. Bytes are views of what the transport
 * delivered; the log keeps commands for long, so handlers take copies.
 */
function translated<Request, Response>(
  handler: (request: Request, options: CallOptions) => Promise<Response>,
) {
  return async (request: Request, context: RpcContext): Promise<Response> => {
    try {
      return await handler(request, { timeoutMs: context.remainingMs(), signal: context.signal });
    } catch (error) {
      throw toRpcError(error);
    }
  };
}

/** An operation whose time runs out says how far it has come. For that to arrive before its caller gives up, it ends a tenth sooner, 250 ms at most. */
function withTimeToAnswer(options: CallOptions): CallOptions {
  const { timeoutMs = 0 } = options;
  return { ...options, timeoutMs: timeoutMs - Math.min(timeoutMs / 10, 250) };
}

/** @param outcome - `failed` for a query, which changes nothing. */
function answerTooLarge(bytes: number, limit: number, outcome: Outcome): CoreError {
  const what = outcome === "failed" ? "The answer" : "The command was applied, but its answer";
  const message = `${what} has ${bytes} bytes, more than the ${limit} of maxEntryBytes; ask for less, or raise the limit on every node and client.`;
  return new CoreError("OCTOPII_CORE_ANSWER_TOO_LARGE", message, { outcome });
}
