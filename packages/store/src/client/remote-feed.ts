import type { Client } from "@octopii/core/client";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { StoreError } from "../definition/errors.js";
import type { WatchSource } from "../feed/watch.js";
import { fromReply, isTransient } from "../rpc/protocol.js";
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
        idempotent: true,
      });
      for await (const reply of replies) yield fromReply(reply);
    },
    isTransient,
    close: () => closed.abort(new StoreError("OCTOPII_CLOSED", "The client is closed.")),
  };
}
