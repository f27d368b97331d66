import { writesAny } from "../../data/machine/entry.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import { purgeCommand } from "../../execution/requests/batch.js";
import { listManifests } from "../../schema/manifest.js";
import type { Feature, StoreParts } from "../../schema/store-parts.js";
import { schemaKey } from "../../schema/stored-schema.js";
import { expireHistory } from "./expire-history.js";
import { Feed } from "./feed.js";
import { FeedClient } from "./feed-client.js";
import { FeedSession } from "./feed-session.js";
import { dropHistory, recordChanges, setHistoryLimit } from "./history.js";
import { LiveQueryRunner } from "./live-queries.js";
import type { OpenSession } from "./messages.js";
import { getClusterId, recoveryKey, skipLostRevisions } from "./recovery.js";

const maxLiveBytes = 512 * 1024 * 1024;

/** Serves the watches and live queries of a node and of its clients. */
export interface FeedFeature extends Feature {
  readonly open: OpenSession;
  /** The clients for the node's own `watch` and `live` calls. */
  readonly watches: FeedClient;
  readonly live: FeedClient;
  close(): void;
}

/**
 * Records the history of a node's tables, and serves watches and live queries.
 * @param timeoutMs - How long the node's own watches and live queries wait during an outage.
 * @param route - Wraps the sessions of this node, so that another node can serve some of them.
 */
export function createFeedFeature(
  parts: StoreParts,
  timeoutMs: number,
  route: (open: OpenSession, parts: StoreParts) => OpenSession,
): FeedFeature {
  const { definition, cluster, machine, executor, reads, clock, scheduler, releaseGate } = parts;
  const feed = new Feed(parts);
  machine.subscribe({
    onApplied(entry, encoded) {
      const tables = recordChanges(machine.rows, machine.head.history, entry, encoded);
      // Open watches must be checked again after a recovery or a migration step.
      if (writesAny(entry, [recoveryKey, schemaKey])) feed.reset();
      else feed.notify(tables);
    },
    onRestored: () => feed.reset(),
  });
  const runner = new LiveQueryRunner({
    machine,
    reads,
    releaseGate,
    clock,
    scheduler,
    handlers: parts.handlers,
    logFailure: parts.logFailure,
    maxResultBytes: executor.maxEntryBytes,
    maxTotalBytes: maxLiveBytes,
  });
  const open = route(async function* (commands, signal) {
    watches.closed.throwIfAborted();
    yield* new FeedSession(feed, runner, parts).run(commands, signal);
  }, parts);
  const { release } = releaseGate;
  const isRestoring = (): boolean => machine.rows.isPartial;
  const createClient = () =>
    new FeedClient({ clock, scheduler, timeoutMs, open, release, isRestoring });
  const watches: FeedClient = createClient();
  const live = createClient();
  /** Keeps the longest history that a member declares, so that a canary cannot shorten it. */
  const updateHistoryLimit = (tx: Transaction): void => {
    const limits = listManifests(tx).map((one) => one.maxHistoryBytes);
    setHistoryLimit(tx, Math.max(definition.maxHistoryBytes, ...limits));
  };
  return {
    open,
    watches,
    live,
    commands: {
      [purgeCommand](tx) {
        // The applied revision is the end of an entry, so no history row spans it.
        const { revision } = machine.head;
        dropHistory(tx, revision);
        return revision;
      },
    },
    async recover() {
      // Commands wait for this commit, so an ordinary change of leader skips it.
      if (reads.read(getClusterId) !== cluster.clusterId)
        await executor.submit((tx) => skipLostRevisions(tx, cluster));
    },
    prepare: updateHistoryLimit,
    lead: (signal) => expireHistory(parts, signal),
    // If this fails, the leadership has ended, and the next leader sets the limit.
    onMembersChanged: () => void executor.submit(updateHistoryLimit).catch(() => undefined),
    close() {
      for (const client of [watches, live]) client.close("The node is closed.");
    },
  };
}
