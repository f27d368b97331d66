import { copyBytes } from "@octopii/common";
import { isTemporary, openLiveQuery } from "../protocol/open-live-query.js";
import type { StateChanges } from "../replication/state-changes.js";
import type { LiveOptions, Replicated } from "../types/call-options.js";
import type { LiveQueue } from "./live-queue.js";
import type { NodeContext } from "./node-context.js";

interface LiveNode extends Pick<Replicated, "query"> {
  readonly context: NodeContext;
  /** Also notified when the node stops. */
  readonly changes: StateChanges;
  readonly queue: LiveQueue;
  isStopped(): boolean;
}

/** Implements `Node.live`. */
export function followQuery(
  node: LiveNode,
  request: Uint8Array,
  options: LiveOptions,
): AsyncIterableIterator<Uint8Array> {
  return openLiveQuery(request, options, (...copies) => generateResults(node, ...copies));
}

/**
 * Runs the query only while the consumer waits for a result. A slow or abandoned consumer therefore
 * holds no lock, listener or backlog.
 *
 * A replica that has restarted or joined passes through old states. A consumer that acted on one
 * could delete files that the current state refers to. The first query is therefore linearizable by
 * default. Later ones are local, and cannot go backwards: a running replica refuses queries from
 * the start of a rollback until the end of its replay.
 */
async function* generateResults(
  node: LiveNode,
  request: Uint8Array,
  options: LiveOptions,
): AsyncGenerator<Uint8Array, void> {
  const local: LiveOptions = { ...options, consistency: "stale" };
  let previous: Uint8Array | null = null;
  for (;;) {
    const isFirst: boolean = previous === null;
    const read = await readWhenAvailable(node, request, isFirst ? options : local, isFirst);
    if (read === null) return;
    if (previous === null || Buffer.compare(previous, read.result) !== 0) {
      previous = read.result;
      yield copyBytes(read.result);
    }
    if (!node.isStopped()) await node.changes.waitBeyond(read.seen, options.signal);
  }
}

/**
 * Retries the query without a deadline, and warns once after `requestTimeoutMs`.
 * @param isFirst - The first query is an ordinary read, and does not queue behind the others.
 * @returns The result and the count of changes before it; null if the node has stopped.
 */
async function readWhenAvailable(
  node: LiveNode,
  request: Uint8Array,
  options: LiveOptions,
  isFirst: boolean,
): Promise<{ readonly result: Uint8Array; readonly seen: number } | null> {
  const { config, dependencies, retryTimers } = node.context;
  const { clock, logger } = dependencies;
  let warnAt = clock.now() + config.requestTimeoutMs;
  for (let delayMs = 0; !node.isStopped(); delayMs = config.tickMs) {
    options.signal?.throwIfAborted();
    try {
      // Even without a delay, this lets Raft finish its turn and respond to the commands first.
      if (isFirst || delayMs > 0) await retryTimers.sleep(delayMs, options.signal);
      if (!isFirst) await node.queue.wait(options.signal);
      options.signal?.throwIfAborted();
      // Read the count first, so that a change during the query is not missed.
      const seen = node.changes.count;
      const result = await node.query(request, { ...options, retry: false });
      return { result, seen };
    } catch (error) {
      if (node.isStopped()) return null;
      if (!isTemporary(error)) throw error;
      if (clock.now() < warnAt) continue;
      warnAt = Infinity;
      logger.warn({ error }, "Live query cannot read the state; retrying");
    }
  }
  return null;
}
