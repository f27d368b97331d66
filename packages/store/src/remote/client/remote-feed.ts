import { type Client, toCallerError } from "@octopii/core/client";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { isRpcError } from "@octopii/rpc";
import { StoreError } from "../../definition/errors.js";
import { decodeError } from "../../execution/requests/wire-error.js";
import { FeedClient } from "../../features/feed/feed-client.js";
import type { FeedCommand } from "../../features/feed/messages.js";
import type { CallerRelease } from "../../schema/release.js";
import { fromReply } from "../rpc/protocol.js";
import { type WatchRequest, watchMethod } from "../rpc/serve-feed.js";
import { defaultRequestTimeoutMs } from "./caller.js";

/** Creates the client's side of its watches, or of its live queries. */
export function createRemoteFeed(
  opening: Promise<{ readonly client: Client }>,
  {
    name,
    requestTimeoutMs = defaultRequestTimeoutMs,
  }: { readonly name?: string; readonly requestTimeoutMs?: number },
  { clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler },
  release: CallerRelease,
): FeedClient {
  async function* addStoreName(commands: AsyncIterable<FeedCommand>): AsyncGenerator<WatchRequest> {
    for await (const command of commands)
      yield "release" in command ? { ...command, store: name } : command;
  }
  return new FeedClient({
    clock,
    scheduler,
    timeoutMs: requestTimeoutMs,
    release,
    async *open(commands, signal) {
      const { client } = await opening;
      const replies = client.stream(watchMethod, addStoreName(commands), { signal, retry: false });
      try {
        for await (const reply of replies) {
          const message = fromReply(reply);
          yield message.type === "error"
            ? { ...message, error: decodeError(message.error as Uint8Array) }
            : message;
        }
      } catch (error) {
        throw toAttemptError(error);
      }
    },
  });
}

/**
 * Converts an RPC error to one with a `CallErrorCode`, which the retry logic understands. Core's
 * client does that only for its own methods, not for the store's.
 */
export function toAttemptError(cause: unknown): unknown {
  if (!isRpcError(cause, "OCTOPII_RPC_UNIMPLEMENTED")) return toCallerError(cause);
  const message = "The node does not run a store. Check the addresses.";
  return new StoreError("OCTOPII_STATE_MACHINE_MISMATCH", message, { cause });
}
