import { type Client, toCallerError } from "@octopii/core/client";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { isRpcError } from "@octopii/rpc";
import { StoreError } from "../definition/errors.js";
import type { WatchSource } from "../feed/watch.js";
import { fromReply } from "../rpc/protocol.js";
import { watchMethod } from "../rpc/serve-feed.js";
import { defaultRequestTimeoutMs } from "./caller.js";

/** Returns the source of a client's watches. */
export function createRemoteFeed(
  opening: Promise<Client>,
  {
    name,
    requestTimeoutMs = defaultRequestTimeoutMs,
  }: { readonly name?: string; readonly requestTimeoutMs?: number },
  { clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler },
): WatchSource & { close(): void } {
  const closed = new AbortController();
  return {
    clock,
    scheduler,
    timeoutMs: requestTimeoutMs,
    closed: closed.signal,
    async *open(request, signal) {
      const client = await opening;
      const replies = client.stream(watchMethod, [{ ...request, store: name }], {
        signal,
        retry: false,
      });
      try {
        for await (const reply of replies) yield fromReply(reply);
      } catch (error) {
        throw toAttemptError(error);
      }
    },
    close: () => closed.abort(new StoreError("OCTOPII_CLOSED", "The client is closed.")),
  };
}

/**
 * Gives an error of the RPC layer, which a client passes on for a store's methods, a shared code.
 */
export function toAttemptError(cause: unknown): unknown {
  if (!isRpcError(cause, "OCTOPII_RPC_UNIMPLEMENTED")) return toCallerError(cause);
  const message = "The node does not run a store. Check the addresses.";
  return new StoreError("OCTOPII_STATE_MACHINE_MISMATCH", message, { cause });
}
