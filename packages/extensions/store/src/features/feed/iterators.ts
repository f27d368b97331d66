import {
  anything,
  aSignal,
  boolean,
  checkArgument,
  checkOptions,
  integer,
  linkSignals,
  type Rules,
  rule,
  text,
} from "@octopii/common";
import { changeLogKey, type LiveQueryHandle, liveQueryHandleKey } from "@octopii/machine-common";
import { decodeKey, getPrefixRange, validateBounds } from "../../data/encoding/keys.ts";
import { decodeValue, encodeInput } from "../../data/encoding/values.ts";
import { createTooLargeError } from "../../definition/errors.ts";
import type { LiveOptions, LiveResult } from "../../definition/live.ts";
import { aTableName } from "../../definition/rules.ts";
import type { Key } from "../../definition/table.ts";
import type { Change, WatchOptions, WatchProgress } from "../../definition/watch.ts";
import type { FeedClient } from "./feed-client.ts";
import type { Position } from "./history.ts";
import { type FeedRequest, maxLiveInputBytes } from "./messages.ts";

type AnyOptions = WatchOptions<Key, boolean>;

const optionRules: Rules<AnyOptions> = {
  prefix: anything,
  afterRevision: integer(0),
  after: text("the position of a change", /^\d{1,16}(\.[\w-]{2,2600})?$/),
  progress: boolean,
  signal: aSignal,
};
const aStart = rule(
  "a revision. To resume a watch, pass the last change's position as options.after",
  (revision) => revision !== undefined,
);

/** Implements `Store.watch`. It holds no resources until the first call of `next()`. */
export function watch(
  client: FeedClient,
  table: string,
  options: AnyOptions = {},
): AsyncIterableIterator<Change | WatchProgress> & AsyncDisposable {
  checkArgument("watch()", "table", table, aTableName);
  checkOptions("watch()", options, optionRules);
  validateBounds(table, options, ["prefix"]);
  const { prefix, afterRevision, after } = options;
  // An unset variable would start the watch at the current revision, and so skip changes.
  if (after === undefined && "afterRevision" in options)
    checkArgument("watch()", "options.afterRevision", afterRevision, aStart);
  const start = after ?? afterRevision?.toString();
  const request: FeedRequest = {
    table,
    prefix: getPrefixRange(table, prefix as Key | undefined)[0],
    after: start === undefined ? undefined : decodePosition(table, start),
  };
  const changes = createIterator<Change | WatchProgress>(
    client,
    options.signal,
    async function* (signal) {
      for await (const page of client.read(request, options.progress ?? false, signal)) {
        signal.throwIfAborted();
        if (typeof page === "number") {
          yield { position: String(page), revision: page };
          continue;
        }
        for (const [revision, rowKey, encoded] of page) {
          signal.throwIfAborted();
          const value = encoded === null ? undefined : decodeValue(encoded);
          const position = encodePosition(table, revision, rowKey);
          yield { position, modRevision: revision, key: decodeKey(rowKey), value };
        }
      }
    },
  );
  return Object.assign(changes, { [changeLogKey]: true });
}

/** One revision can change several rows, so the position of a change also has its key. */
const encodePosition = (table: string, revision: number, rowKey: string): string =>
  `${revision}.${Buffer.from(rowKey.slice(table.length + 1), "latin1").toString("base64url")}`;

function decodePosition(table: string, position: string): Position {
  const [revision, key] = position.split(".");
  const rowKey = key && `${table}\0${Buffer.from(key, "base64url").toString("latin1")}`;
  return { revision: Number(revision), rowKey };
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
    throw createTooLargeError(
      `The input of the live query ${name} is ${input.length} bytes, which exceeds ${maxLiveInputBytes}. Store it in a row, and pass that row's key.`,
    );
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
    const unlink = linkSignals(stop, signal, client.closed);
    try {
      yield* generate(stop.signal);
    } catch (error) {
      if (error !== returned) throw error;
    } finally {
      unlink();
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
