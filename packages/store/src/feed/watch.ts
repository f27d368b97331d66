import {
  anything,
  aSignal,
  boolean,
  checkArgument,
  checkOptions,
  integer,
  onAbort,
  type Rules,
  text,
} from "@octopii/common";
import type { Key } from "../definition/table.js";
import type { Change, WatchOptions, WatchProgress } from "../definition/watch.js";
import { decodeKey, encodeKey, getPrefixRange, validateBounds } from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";
import type { FeedClient } from "./feed-client.js";
import type { FeedRequest } from "./messages.js";

type AnyOptions = WatchOptions<Key, boolean>;

const optionRules: Rules<AnyOptions> = {
  prefix: anything,
  afterRevision: integer(0),
  afterKey: anything,
  progress: boolean,
  signal: aSignal,
};
const aTableName = text("the name of a table", /^[a-zA-Z][\w.-]{0,63}$/);

/** Implements `Store.watch`. It holds no resources until the first call of `next()`. */
export function watch(
  client: FeedClient,
  table: string,
  options: AnyOptions = {},
): AsyncIterableIterator<Change | WatchProgress> {
  checkArgument("watch()", "table", table, aTableName);
  checkOptions("watch()", options, optionRules);
  validateBounds(table, options, ["prefix"]);
  const { prefix, afterRevision, afterKey } = options;
  if (afterKey !== undefined)
    checkArgument("watch()", "options.afterRevision", afterRevision, integer(0));
  const rowKey = afterKey === undefined ? undefined : encodeKey(table, afterKey);
  const request: FeedRequest = {
    table,
    prefix: getPrefixRange(table, prefix as Key | undefined)[0],
    after: afterRevision === undefined ? undefined : { revision: afterRevision, rowKey },
  };
  const stop = new AbortController();
  const changes = iterate(client, request, stop, options);
  const finish = changes.return.bind(changes);
  // A generator would queue `return()` behind a pending `next()`, which may never settle.
  changes.return = (value) => {
    stop.abort(returned);
    return finish(value);
  };
  return changes;
}

const returned = Symbol("returned");

async function* iterate(
  client: FeedClient,
  request: FeedRequest,
  stop: AbortController,
  { signal, progress = false }: AnyOptions,
): AsyncGenerator<Change | WatchProgress> {
  const listeners = [signal, client.closed].map((one) => {
    if (one?.aborted) stop.abort(one.reason);
    return onAbort(one, (reason) => stop.abort(reason));
  });
  try {
    for await (const page of client.read(request, progress, stop.signal)) {
      stop.signal.throwIfAborted();
      if (typeof page === "number") {
        yield { revision: page };
        continue;
      }
      for (const [revision, rowKey, value] of page) {
        stop.signal.throwIfAborted();
        yield {
          revision,
          key: decodeKey(rowKey),
          value: value === null ? undefined : decodeValue(value),
        };
      }
    }
  } catch (error) {
    if (error !== returned) throw error;
  } finally {
    for (const remove of listeners) remove();
  }
}
