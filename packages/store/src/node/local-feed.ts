import type { Node } from "@octopii/core";
import { defaultRequestTimeoutMs } from "../client/caller.js";
import type { StoreDefinition } from "../definition/definition.js";
import { Feed, type FeedDependencies } from "../feed/feed.js";
import { FeedClient } from "../feed/feed-client.js";
import { FeedSession } from "../feed/feed-session.js";
import { recordChanges } from "../feed/history.js";
import type { OpenSession } from "../feed/messages.js";
import { recoveryKey } from "../feed/recovery.js";
import { writesAny } from "../machine/entry.js";
import type { StoreMachine } from "../machine/store-machine.js";
import { schemaKey } from "../schema/stored-schema.js";

/** Serves the watches of a node and of its clients. */
export interface LocalFeed {
  readonly open: OpenSession;
  /** Runs the node's own watches. */
  readonly client: FeedClient;
  close(): void;
}

/** Records the history of a node's tables, and serves watches from it. */
export function createLocalFeed(
  definition: StoreDefinition,
  machine: StoreMachine,
  cluster: Node,
  { clock, scheduler, admission }: Pick<FeedDependencies, "clock" | "scheduler" | "admission">,
  timeoutMs: number = defaultRequestTimeoutMs,
): LocalFeed {
  const engine = machine.rows;
  const feed = new Feed({
    engine,
    clock,
    scheduler,
    admission,
    hasTable: (name) => name in definition.tables,
    getHead: () => machine.head,
    catchUp: (timeoutMs) => cluster.query(new Uint8Array(0), { timeoutMs }),
  });
  machine.subscribe({
    onApplied(entry, encoded) {
      const tables = recordChanges(engine, machine.head.history, entry, encoded);
      // Open watches must be checked again after a recovery or a migration step.
      if (writesAny(entry, [recoveryKey, schemaKey])) feed.reset();
      else feed.notify(tables);
    },
    onRestored: () => feed.reset(),
  });
  const open: OpenSession = async function* (commands, signal) {
    client.closed.throwIfAborted();
    yield* new FeedSession(feed, { clock, scheduler }).run(commands, signal);
  };
  const { release } = admission;
  const client: FeedClient = new FeedClient({ clock, scheduler, timeoutMs, open, release });
  return { open, client, close: () => client.close("The node is closed.") };
}
