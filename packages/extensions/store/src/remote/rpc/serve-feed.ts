import { describeCause, isObject, objectOrEmpty } from "@octopii/common";
import type { Node } from "@octopii/core";
import type { PeerIdentity } from "@octopii/interfaces";
import { cborCodec, defineStream, type RpcRouter, type StreamMethod } from "@octopii/rpc";
import { maxKeyBytes } from "../../data/encoding/keys.js";
import { createUnavailableError, isStoreError } from "../../definition/errors.js";
import { decodeError, encodeError } from "../../execution/requests/wire-error.js";
import {
  type FeedCommand,
  type FeedMessage,
  maxLiveInputBytes,
  maxSessionWatches,
  type OpenSession,
} from "../../features/feed/messages.js";
import { isCallerRelease } from "../../schema/release.js";
import type { StoreParts } from "../../schema/store-parts.js";
import { mayEdit } from "./may-edit.js";
import { checkStoreName, fromReply, toErrorReply } from "./protocol.js";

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
export function serveFeed(
  router: RpcRouter,
  open: OpenSession,
  { name, cluster }: { readonly name: string; readonly cluster: Node },
): void {
  async function* accept(
    requests: AsyncIterable<WatchRequest>,
    peer: PeerIdentity,
  ): AsyncGenerator<FeedCommand> {
    for await (const request of requests) {
      checkStoreName(request.store, name);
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

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;
const isKey = (text: unknown): text is string =>
  typeof text === "string" && text.length <= maxKeyBytes;

function isGroup(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { caller, maxBytes, size } = value;
  return isKey(caller) && isCount(maxBytes) && isCount(size) && size <= maxSessionWatches;
}

function checkRequest(value: unknown): WatchRequest {
  const { type, id, credit, table, prefix, name, input, group, after, store, release } =
    objectOrEmpty(value);
  const isOpen =
    type === "open" &&
    isCount(credit) &&
    typeof table === "string" &&
    table.length <= 64 &&
    isKey(prefix) &&
    prefix.startsWith(`${table}\0`);
  const isSubscribe =
    type === "subscribe" &&
    isKey(name) &&
    (group === undefined || isGroup(group)) &&
    input instanceof Uint8Array &&
    input.length <= maxLiveInputBytes;
  const isValid =
    isCount(id) &&
    isCallerRelease(release) &&
    (store === undefined || isKey(store)) &&
    (after === undefined ||
      (isObject(after) &&
        isCount(after.revision) &&
        (after.rowKey === undefined || isKey(after.rowKey)))) &&
    (isOpen || isSubscribe || type === "credit" || type === "close");
  if (!isValid) throw new TypeError("The watch request is malformed.");
  return value as WatchRequest;
}
