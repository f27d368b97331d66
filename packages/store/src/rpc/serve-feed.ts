import type { Node } from "@octopii/core";
import { cborCodec, defineStream, type RpcRouter, type StreamMethod } from "@octopii/rpc";
import type { FeedRequest } from "../feed/feed.js";
import type { ChangePage } from "../feed/history.js";
import type { WatchSource } from "../feed/watch.js";
import { checkStoreName, toErrorReply } from "./protocol.js";

/** A watch on the wire, with the name of the store that the caller expects. */
type WatchRequest = FeedRequest & { readonly store?: string | undefined };

/** Streams pages of changes. Bytes are an encoded error, which ends the stream. */
export const watchMethod: StreamMethod<WatchRequest, ChangePage | Uint8Array> = defineStream(
  "octopii-store.v1.watch",
  {
    request: cborCodec({ check: checkRequest }),
    response: cborCodec<ChangePage | Uint8Array>(),
  },
);

/** Serves remote watches. The stream's flow control pauses the feed of a slow consumer. */
export function serveFeed(
  router: RpcRouter,
  source: WatchSource,
  { name, cluster }: { readonly name: string; readonly cluster: Node },
): void {
  router.handleStream(watchMethod, async function* (requests, { peer, signal }) {
    try {
      for await (const request of requests) {
        checkStoreName(request.store, name);
        for await (const page of source.open(request, signal)) {
          // A watch can outlive the caller's permission.
          cluster.checkPermission(peer, "query");
          yield page;
        }
      }
    } catch (error) {
      yield toErrorReply(error);
    }
  });
}

function checkRequest(value: unknown): WatchRequest {
  const { table, prefix, after, store } = Object(value) as WatchRequest;
  const isOptionalText = (text: unknown): boolean => text === undefined || typeof text === "string";
  const isValid =
    typeof table === "string" &&
    table.length <= 64 &&
    typeof prefix === "string" &&
    isOptionalText(store) &&
    (after === undefined ||
      (Number.isSafeInteger(after?.revision) &&
        after.revision >= 0 &&
        isOptionalText(after.rowKey)));
  if (!isValid) throw new TypeError("The watch request is malformed.");
  return value as WatchRequest;
}
