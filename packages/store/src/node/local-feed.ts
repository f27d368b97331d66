import type { Node } from "@octopii/core";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { defaultRequestTimeoutMs } from "../client/caller.js";
import type { StoreDefinition } from "../definition/definition.js";
import { StoreError } from "../definition/errors.js";
import { Feed } from "../feed/feed.js";
import { recordChanges } from "../feed/history.js";
import type { WatchSource } from "../feed/watch.js";
import type { StoreMachine } from "../machine/store-machine.js";

/** Records the history of a node's tables, and returns the source of its watches. */
export function createLocalFeed(
  definition: StoreDefinition,
  machine: StoreMachine,
  cluster: Node,
  { clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler },
  timeoutMs: number = defaultRequestTimeoutMs,
): WatchSource & { close(): void } {
  const { engine } = machine;
  const feed = new Feed({
    engine,
    clock,
    scheduler,
    getRevision: () => machine.head.revision,
    catchUp: (timeoutMs) => cluster.query(new Uint8Array(0), { timeoutMs }),
  });
  machine.subscribe({
    onApplied: (entry) => feed.notify(recordChanges(engine, entry)),
    onRestored: () => feed.notify(),
  });
  const closed = new AbortController();
  return {
    clock,
    scheduler,
    timeoutMs,
    closed: closed.signal,
    open(request, signal) {
      closed.signal.throwIfAborted();
      if (request.table in definition.tables) return feed.read(request, signal);
      const message = `This node has no table named "${request.table}". Check the name, or finish deploying the code that defines it.`;
      throw new StoreError("OCTOPII_STORE_UNKNOWN_NAME", message);
    },
    close: () => closed.abort(new StoreError("OCTOPII_CLOSED", "The node is closed.")),
  };
}
