import { aUint8Array, describeCause, integer, optional } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import { cborCodec, defineStream, type StreamMethod } from "@octopii/rpc";
import { maxKeyBytes } from "../../data/encoding/keys.ts";
import { createUnavailableError, isStoreError } from "../../definition/errors.ts";
import { objectWith, textUpTo } from "../../definition/rules.ts";
import { decodeError, encodeError } from "../../execution/requests/wire-error.ts";
import {
  type FeedCommand,
  type FeedMessage,
  maxLiveInputBytes,
  maxSessionWatches,
  type OpenSession,
} from "../../features/feed/messages.ts";
import { aCallerRelease } from "../../schema/release.ts";
import type { StoreParts } from "../../schema/store-parts.ts";
import { mayEdit } from "./authorize-calls.ts";
import { checkStoreName, fromReply, toErrorReply } from "./protocol.ts";

/** A command on the wire. One that opens a watch names the store that the caller expects. */
export type WatchRequest = FeedCommand & { readonly store?: string | undefined };

/** Carries a client's watches or live queries. A Uint8Array response is an encoded, final error. */
export const watchMethod: StreamMethod<WatchRequest, FeedMessage | Uint8Array> = defineStream(
  "octopii-store.v1.watch",
  {
    request: cborCodec({ check: checkRequest }),
    response: cborCodec<FeedMessage | Uint8Array>(),
    cancelOnClose: true,
  },
);

/** Decodes the responses of {@link watchMethod}. */
export async function* readFeedReplies(
  replies: AsyncIterable<FeedMessage | Uint8Array>,
): AsyncGenerator<FeedMessage> {
  for await (const reply of replies) {
    const message = fromReply(reply);
    yield message.type === "error"
      ? { ...message, error: decodeError(message.error as Uint8Array) }
      : message;
  }
}

/**
 * Wraps `open` so that the leader runs the live queries that this node's code cannot, as it does
 * with queries. A session has one caller and one kind of command, so the first command decides.
 */
export function forwardLiveQueries(open: OpenSession, parts: StoreParts): OpenSession {
  const { cluster, releaseGate } = parts;
  return async function* (commands, signal, isForwarded) {
    const rest = commands[Symbol.asyncIterator]();
    const { done, value: first } = await rest.next();
    if (done) return;
    async function* all(): AsyncGenerator<FeedCommand> {
      yield first;
      yield* { [Symbol.asyncIterator]: () => rest };
    }
    const { leader } = cluster;
    const mayForward = first.type === "subscribe" && !isForwarded && !cluster.isLeader;
    if (!mayForward || leader === null || releaseGate.canQuery(first.release ?? {}))
      return yield* open(all(), signal);
    try {
      yield* readFeedReplies(cluster.stream(leader, watchMethod, all(), signal));
    } catch (cause) {
      if (isStoreError(cause) && cause.code !== "OCTOPII_CLOSED") throw cause;
      const message = `Node ${leader} stopped running the live query: ${describeCause(cause)}.`;
      throw createUnavailableError(message, { cause });
    }
  };
}

/** Serves remote watches and live queries. */
export function serveFeed(open: OpenSession, { router, cluster, definition }: StoreParts): void {
  async function* accept(
    requests: AsyncIterable<WatchRequest>,
    peer: PeerIdentity,
  ): AsyncGenerator<FeedCommand> {
    for await (const request of requests) {
      checkStoreName(request.store, definition.name);
      // A peer without the permission `edit` may watch only the changes within `resumeWindowMs`. A
      // flag that is already set stays set, because a member may be forwarding a client's request.
      const isRecentOnly = request.type === "open" && !mayEdit(cluster, peer);
      yield isRecentOnly ? { ...request, isRecentOnly } : request;
    }
  }
  router.handleStream(watchMethod, async function* (requests, { peer, signal }) {
    try {
      for await (const message of open(accept(requests, peer), signal, peer.nodeId !== null)) {
        // Check before every message, because the permission can be revoked while the stream is
        // open.
        cluster.checkPermission(peer, "query");
        yield message.type === "error"
          ? { ...message, error: encodeError(message.error) }
          : message;
      }
    } catch (error) {
      yield toErrorReply(error);
    }
  });
}

const aCount = integer(0);
const aText = textUpTo(maxKeyBytes);
const aRequest = objectWith("a request", {
  id: aCount,
  release: optional(aCallerRelease),
  store: optional(aText),
  after: optional(objectWith("a position", { revision: aCount, rowKey: optional(aText) })),
});
const aWatch = objectWith("a watch", { credit: aCount, table: textUpTo(64), prefix: aText });
const aGroup = objectWith("a group", {
  caller: aText,
  maxBytes: aCount,
  size: integer(0, maxSessionWatches),
});
const aLiveQuery = objectWith("a live query", {
  name: aText,
  input: aUint8Array,
  group: optional(aGroup),
});

function checkRequest(value: unknown): WatchRequest {
  const request = value as WatchRequest;
  if (aRequest.accepts(request) && hasValidFields(request)) return request;
  throw new TypeError("The watch request is malformed.");
}

function hasValidFields(request: WatchRequest): boolean {
  if (request.type === "open")
    return aWatch.accepts(request) && request.prefix.startsWith(`${request.table}\0`);
  if (request.type === "subscribe")
    return aLiveQuery.accepts(request) && request.input.length <= maxLiveInputBytes;
  return request.type === "credit" || request.type === "close";
}
