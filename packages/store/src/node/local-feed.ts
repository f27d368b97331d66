import { defaultMaxEntryBytes } from "@octopii/common";
import type { Node } from "@octopii/core";
import { writesAny } from "../data/machine/entry.js";
import type { StoreDefinition } from "../definition/definition.js";
import { Feed } from "../features/feed/feed.js";
import { FeedClient } from "../features/feed/feed-client.js";
import { FeedSession } from "../features/feed/feed-session.js";
import { recordChanges } from "../features/feed/history.js";
import { type LiveQueryDependencies, LiveQueryRunner } from "../features/feed/live-queries.js";
import type { OpenSession } from "../features/feed/messages.js";
import { recoveryKey } from "../features/feed/recovery.js";
import { type CallerOptions, defaultRequestTimeoutMs } from "../remote/client/caller.js";
import { schemaKey } from "../schema/stored-schema.js";

const maxLiveBytes = 512 * 1024 * 1024;

/** Serves the watches and live queries of a node and of its clients. */
export interface LocalFeed {
  readonly open: OpenSession;
  /** These run the node's own. */
  readonly watches: FeedClient;
  readonly live: FeedClient;
  close(): void;
}

/** Records the history of a node's tables, and serves watches and live queries. */
export function createLocalFeed(
  definition: StoreDefinition,
  cluster: Node,
  parts: Omit<LiveQueryDependencies, "maxResultBytes" | "maxTotalBytes">,
  options: CallerOptions,
): LocalFeed {
  const { machine, clock, scheduler, releaseGate } = parts;
  const engine = machine.rows;
  const feed = new Feed({
    engine,
    clock,
    scheduler,
    releaseGate,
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
  const maxResultBytes = options.maxEntryBytes ?? defaultMaxEntryBytes;
  const runner = new LiveQueryRunner({ ...parts, maxResultBytes, maxTotalBytes: maxLiveBytes });
  const open: OpenSession = async function* (commands, signal) {
    watches.closed.throwIfAborted();
    yield* new FeedSession(feed, runner, { clock, scheduler }).run(commands, signal);
  };
  const { release } = releaseGate;
  const { requestTimeoutMs: timeoutMs = defaultRequestTimeoutMs } = options;
  const createClient = () => new FeedClient({ clock, scheduler, timeoutMs, open, release });
  const watches: FeedClient = createClient();
  const live = createClient();
  const close = (): void => {
    for (const client of [watches, live]) client.close("The node is closed.");
  };
  return { open, watches, live, close };
}
