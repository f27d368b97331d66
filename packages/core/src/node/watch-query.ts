import { aSignal, aString, checkOptions, copyBytes } from "@octopii/common";
import type { StateChanges } from "../replication/state-changes.js";
import type { Replicated, WatchOptions } from "../types/call-options.js";
import { findBytesError, isCoreError } from "../types/errors.js";
import type { NodeContext } from "./node-context.js";

interface WatchedNode extends Pick<Replicated, "query"> {
  readonly context: NodeContext;
  /** Also notified when the node stops. */
  readonly changes: StateChanges;
  isStopped(): boolean;
}

/** Implements `Node.watch`. */
export function watchQuery(
  node: WatchedNode,
  request: Uint8Array,
  options: WatchOptions,
): AsyncIterableIterator<Uint8Array> {
  checkOptions("watch()", options, { signal: aSignal, stateMachine: aString });
  const invalid = findBytesError("The query", request);
  if (invalid !== null) throw invalid;
  // The generator starts at its first `next()`, when the caller may have reused the arguments.
  return generateResults(node, copyBytes(request), { ...options });
}

/**
 * Runs the query only while the consumer waits for a result. A slow or abandoned consumer therefore
 * holds no lock, listener or backlog.
 */
async function* generateResults(
  node: WatchedNode,
  request: Uint8Array,
  options: WatchOptions,
): AsyncGenerator<Uint8Array, void> {
  const { signal } = options;
  const { config, retryTimers } = node.context;
  let previous: Uint8Array | null = null;
  let delayMs = 0;
  while (!node.isStopped()) {
    signal?.throwIfAborted();
    let seen: number;
    let result: Uint8Array;
    try {
      // Even without a delay, this lets Raft finish its turn and respond to the commands first.
      await retryTimers.sleep(delayMs, signal);
      // Read the count first, so that a change during the query is not missed.
      seen = node.changes.count;
      result = await node.query(request, { ...options, consistency: "stale", retry: false });
    } catch (error) {
      if (node.isStopped()) return;
      if (!isStateUnreadable(error)) throw error;
      delayMs = config.tickMs;
      continue;
    }
    delayMs = 0;
    if (previous === null || Buffer.compare(previous, result) !== 0) {
      previous = result;
      yield copyBytes(result);
    }
    if (!node.isStopped()) await node.changes.waitBeyond(seen, signal);
  }
}

/**
 * A halt affects every replica at once. If their watches threw, the processes could all exit before
 * an operator has skipped the entry. A watch therefore outlasts a halt, as it does a restore.
 */
const isStateUnreadable = (error: unknown): boolean =>
  isCoreError(error, "OCTOPII_UNAVAILABLE") || isCoreError(error, "OCTOPII_HALTED");
