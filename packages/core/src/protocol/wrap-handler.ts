import { getLightSignal } from "@octopii/common";
import type { Outcome } from "@octopii/interfaces";
import type { RpcContext } from "@octopii/rpc";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError } from "../types/errors.ts";
import { responseOverheadBytes } from "../types/executor-hooks.ts";
import { toRpcError } from "./error-mapping.ts";

type Handler<Request, Response> = (
  request: Request,
  options: CallOptions,
  context: RpcContext,
) => Promise<Response>;

/** Serves a command or a query of another process. */
export type BytesHandler = Handler<Uint8Array, Uint8Array>;

/**
 * Like {@link wrapHandler}, for commands and queries. It also limits the size of the result.
 * @param outcome - See {@link findResponseError}.
 * @param finish - Converts the result to the response.
 */
export function wrapBytesHandler(
  call: BytesHandler,
  maxEntryBytes: number,
  outcome: Outcome,
  finish?: (result: Uint8Array) => Uint8Array,
) {
  return async (request: Uint8Array, context: RpcContext): Promise<Uint8Array> => {
    try {
      // These are the frequent calls, and no code of the application sees their signal.
      const result = await call(request, getOptions(context, getLightSignal(context)), context);
      const error = findResponseError(result.length, maxEntryBytes, outcome);
      if (error !== null) throw error;
      return finish?.(result) ?? result;
    } catch (error) {
      throw toRpcError(error);
    }
  };
}

/**
 * Wraps a handler: passes on the caller's deadline and cancellation, and converts errors to
 * `RpcError`. The handler makes one attempt, because the caller retries. Request bytes are views of
 * transport buffers, so handlers copy them before the log retains them.
 */
export function wrapHandler<Request, Response>(handler: Handler<Request, Response>) {
  return async (request: Request, context: RpcContext): Promise<Response> => {
    try {
      return await handler(request, getOptions(context, context.signal), context);
    } catch (error) {
      throw toRpcError(error);
    }
  };
}

function getOptions(context: RpcContext, signal: AbortSignal): CallOptions {
  const timeoutMs = shortenTimeout(context.remainingMs());
  const { stateMachine } = context.metadata;
  if (!stateMachine) return { timeoutMs, signal, retry: false };
  return { timeoutMs, signal, retry: false, stateMachine };
}

/**
 * Shortens the deadline by 10%, at most 250 ms. A timeout error reports how far the operation got
 * and which members are unreachable, so it must reach the caller before its own deadline.
 */
function shortenTimeout(timeoutMs: number): number {
  return timeoutMs - Math.min(timeoutMs / 10, 250);
}

/** @param outcome - `failed` for a query, `unknown` for a command. */
export function findResponseError(bytes: number, limit: number, outcome: Outcome): Error | null {
  if (bytes <= limit + responseOverheadBytes) return null;
  const what = outcome === "failed" ? "The response" : "The command was applied, but its response";
  const message = `${what} is ${bytes} bytes, which exceeds maxEntryBytes (${limit}). Request less data, or raise the limit on every node and client.`;
  return new CoreError("OCTOPII_TOO_LARGE", message, { outcome, details: { limit: "response" } });
}
