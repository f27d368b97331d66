import { writesAny } from "../../data/machine/entry.js";
import { StoreError } from "../../definition/errors.js";
import type { Transaction } from "../../execution/executor/transaction.js";
import { purgeCommand } from "../../execution/requests/batch.js";
import { listManifests } from "../../schema/manifest.js";
import type { Feature, StoreParts } from "../../schema/store-parts.js";
import { schemaKey } from "../../schema/stored-schema.js";
import { expireHistory } from "./expire-history.js";
import { Feed } from "./feed.js";
import { FeedSession } from "./feed-session.js";
import { dropHistory, recordChanges, setHistoryLimit } from "./history.js";
import { LiveQueryRunner } from "./live-queries.js";
import type { OpenSession } from "./messages.js";
import { getClusterId, recoveryKey, skipLostRevisions } from "./recovery.js";

const maxLiveBytes = 512 * 1024 * 1024;

/** Serves the watches and live queries of a node and of its clients. */
export interface FeedFeature extends Feature {
  readonly open: OpenSession;
  /** Aborts in {@link close}, which ends the node's own watches and refuses new sessions. */
  readonly closed: AbortSignal;
  close(): void;
}

/** Records the history of a node's tables, and serves watches and live queries. */
export function createFeedFeature(parts: StoreParts): FeedFeature {
  const { definition, cluster, machine, executor, reads } = parts;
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
  const runner = new LiveQueryRunner(parts, maxLiveBytes);
  const closing = new AbortController();
  /** Keeps the longest history that a member declares, so that a canary cannot shorten it. */
  const updateHistoryLimit = (tx: Transaction): void => {
    const limits = listManifests(tx).map((one) => one.maxHistoryBytes);
    setHistoryLimit(tx, Math.max(definition.maxHistoryBytes, ...limits));
  };
  return {
    async *open(commands, signal) {
      closing.signal.throwIfAborted();
      yield* new FeedSession(feed, runner, parts).run(commands, signal);
    },
    closed: closing.signal,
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
    lead: (signal) => void expireHistory(parts, signal),
    // If this fails, the leadership has ended, and the next leader sets the limit.
    onMembersChanged: () => void executor.submit(updateHistoryLimit).catch(() => undefined),
    close: () => closing.abort(new StoreError("OCTOPII_CLOSED", "The node is closed.")),
  };
}
