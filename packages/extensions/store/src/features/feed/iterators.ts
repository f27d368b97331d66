import {
  anything,
  aSignal,
  boolean,
  checkArgument,
  checkOptions,
  integer,
  type LiveQueryHandle,
  liveQueryHandleKey,
  onAbort,
  type Rules,
  text,
} from "@octopii/common";
import { decodeKey, encodeKey, getPrefixRange, validateBounds } from "../../data/encoding/keys.js";
import { decodeValue, encodeInput } from "../../data/encoding/values.js";
import { StoreError } from "../../definition/errors.js";
import type { LiveOptions, LiveResult } from "../../definition/live.js";
import type { Key } from "../../definition/table.js";
import type { Change, WatchOptions, WatchProgress } from "../../definition/watch.js";
import type { FeedClient } from "./feed-client.js";
import { type FeedRequest, maxLiveInputBytes } from "./messages.js";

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
  return createIterator<Change | WatchProgress>(client, options.signal, async function* (signal) {
    for await (const page of client.read(request, options.progress ?? false, signal)) {
      signal.throwIfAborted();
      if (typeof page === "number") {
        yield { revision: page };
        continue;
      }
      for (const [revision, rowKey, encoded] of page) {
        signal.throwIfAborted();
        const value = encoded === null ? undefined : decodeValue(encoded);
        yield { revision, key: decodeKey(rowKey), value };
      }
    }
  });
}

/** Implements the functions of `Store.live`. They hold no resources until the first `next()`. */
export function subscribe(
  client: FeedClient,
  name: string,
  value: unknown,
  options: LiveOptions = {},
): AsyncGenerator<LiveResult> {
  checkOptions(`live.${name}()`, options, { signal: aSignal });
  const input = encodeInput(value).slice();
  if (input.length > maxLiveInputBytes) {
    const message = `The input of the live query ${name} is ${input.length} bytes, which exceeds ${maxLiveInputBytes}. Store it in a row, and pass that row's key.`;
    throw new StoreError("OCTOPII_TOO_LARGE", message);
  }
  const results = createIterator(client, options.signal, async function* (signal) {
    for await (const { revision, result } of client.follow({ name, input }, signal))
      yield { result: decodeValue(result), revision };
  });
  const handle: LiveQueryHandle = { source: client, name, input, signal: options.signal };
  return Object.assign(results, { [liveQueryHandleKey]: handle });
}

const returned = Symbol("returned");

/** Runs `generate` until the consumer returns, `signal` aborts or the client closes. */
function createIterator<Item>(
  client: FeedClient,
  signal: AbortSignal | undefined,
  generate: (signal: AbortSignal) => AsyncGenerator<Item>,
): AsyncGenerator<Item> {
  const stop = new AbortController();
  async function* iterate(): AsyncGenerator<Item> {
    const listeners = [signal, client.closed].map((one) => {
      if (one?.aborted) stop.abort(one.reason);
      return onAbort(one, (reason) => stop.abort(reason));
    });
    try {
      yield* generate(stop.signal);
    } catch (error) {
      if (error !== returned) throw error;
    } finally {
      for (const remove of listeners) remove();
    }
  }
  const items = iterate();
  const finish = items.return.bind(items);
  // A generator would queue `return()` behind a pending `next()`, which may never settle.
  items.return = (value) => {
    stop.abort(returned);
    return finish(value);
  };
  return items;
}
