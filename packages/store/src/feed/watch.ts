import {
  anything,
  aSignal,
  checkArgument,
  checkOptions,
  getErrorMessage,
  integer,
  onAbort,
  type Rules,
  sleep,
  text,
} from "@octopii/common";
import { isRetryable } from "@octopii/core/client";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { StoreError, toStoreError } from "../definition/errors.js";
import type { Key } from "../definition/table.js";
import type { Change, WatchOptions } from "../definition/watch.js";
import { decodeKey, encodeKey, getPrefixRange, validateBounds } from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";
import { catchUpTimeoutMs, type FeedRequest } from "./feed.js";
import type { ChangePage } from "./history.js";

/** Where a watch gets its pages: the local node, or any node of a remote cluster. */
export interface WatchSource {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Aborted when the node or client closes. */
  readonly closed: AbortSignal;
  /** How long a watch retries without getting a page. */
  readonly timeoutMs: number;
  open(request: FeedRequest, signal: AbortSignal): AsyncIterable<ChangePage>;
}

const optionRules: Rules<WatchOptions> = {
  prefix: anything,
  afterRevision: integer(0),
  afterKey: anything,
  signal: aSignal,
};
const aTableName = text("the name of a table", /^[a-zA-Z][\w.-]{0,63}$/);

/** A node sends a page or an error sooner than this. */
const maxSilenceMs = catchUpTimeoutMs + 2_000;
const retryDelayMs = 100;

/** Implements `Store.watch`. It holds no resources until the first call of `next()`. */
export function watch(
  source: WatchSource,
  table: string,
  options: WatchOptions = {},
): AsyncIterableIterator<Change> {
  checkArgument("watch()", "table", table, aTableName);
  checkOptions("watch()", options, optionRules);
  validateBounds(table, options, ["prefix"]);
  const { prefix, afterRevision, afterKey, signal } = options;
  if (afterKey !== undefined)
    checkArgument("watch()", "options.afterRevision", afterRevision, integer(0));
  const rowKey = afterKey === undefined ? undefined : encodeKey(table, afterKey);
  const request: FeedRequest = {
    table,
    prefix: getPrefixRange(table, prefix as Key | undefined)[0],
    after: afterRevision === undefined ? undefined : { revision: afterRevision, rowKey },
  };
  const stop = new AbortController();
  const changes = iterate(source, request, stop, signal);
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
  source: WatchSource,
  request: FeedRequest,
  stop: AbortController,
  signal: AbortSignal | undefined,
): AsyncGenerator<Change> {
  const listeners = [signal, source.closed].map((one) => {
    if (one?.aborted) stop.abort(one.reason);
    return onAbort(one, (reason) => stop.abort(reason));
  });
  try {
    for await (const { changes } of readWithRetries(source, request, stop.signal)) {
      for (const [revision, rowKey, value] of changes) {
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

/** Opens the feed again after each transient failure, at the position of the last page. */
async function* readWithRetries(
  source: WatchSource,
  request: FeedRequest,
  signal: AbortSignal,
): AsyncGenerator<ChangePage> {
  const { clock, scheduler, timeoutMs } = source;
  let { after } = request;
  let failingSince: number | undefined;
  for (;;) {
    signal.throwIfAborted();
    const attempt = new AbortController();
    const pages = source.open({ ...request, after }, attempt.signal)[Symbol.asyncIterator]();
    const stopListening = onAbort(signal, (reason) => attempt.abort(reason));
    try {
      for (;;) {
        const page = await nextPage(pages, scheduler, attempt.signal);
        after = { revision: page.revision, rowKey: page.rowKey };
        failingSince = undefined;
        yield page;
      }
    } catch (cause) {
      signal.throwIfAborted();
      if (!isRetryable(cause, true)) throw toStoreError(cause, "failed");
      failingSince ??= clock.now();
      if (clock.now() - failingSince >= timeoutMs) {
        const message = `The watch of table ${request.table} failed for ${timeoutMs} ms. Check that a majority of the nodes is reachable, then resume after the last change. Cause: ${getErrorMessage(cause)}`;
        throw new StoreError("OCTOPII_UNAVAILABLE", message, { cause });
      }
    } finally {
      stopListening();
      attempt.abort();
      pages.return?.().catch(() => undefined);
    }
    await sleep(scheduler, retryDelayMs, signal);
  }
}

/** The timer runs only while the consumer waits, so a slow consumer is not taken for a failure. */
function nextPage(
  pages: AsyncIterator<ChangePage>,
  scheduler: Scheduler,
  signal: AbortSignal,
): Promise<ChangePage> {
  signal.throwIfAborted();
  let cleanUp: () => void;
  return new Promise<ChangePage>((resolve, reject) => {
    const fail = (message: string): void => reject(new StoreError("OCTOPII_UNAVAILABLE", message));
    const timer = scheduler.setTimer(maxSilenceMs, () =>
      fail(`The node sent nothing for ${maxSilenceMs} ms.`),
    );
    const stopListening = onAbort(signal, reject);
    cleanUp = () => {
      timer.cancel();
      stopListening();
    };
    pages
      .next()
      .then((next) => (next.done ? fail("The node ended the feed.") : resolve(next.value)), reject);
  }).finally(() => cleanUp());
}
