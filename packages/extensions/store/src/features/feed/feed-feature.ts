import { writesAny } from "../../data/machine/entry.ts";
import { StoreError } from "../../definition/errors.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import { purgeCommand } from "../../execution/requests/batch.ts";
import { listManifests } from "../../schema/manifest.ts";
import type { Feature, StoreParts } from "../../schema/store-parts.ts";
import { schemaKey } from "../../schema/stored-schema.ts";
import { expireHistory } from "./expire-history.ts";
import { Feed } from "./feed.ts";
import { FeedSession } from "./feed-session.ts";
import { dropHistory, recordChanges, setHistoryLimit } from "./history.ts";
import { LiveQueryRunner } from "./live-queries.ts";
import type { OpenSession } from "./messages.ts";
import { getClusterId, recoveryKey, skipLostRevisions } from "./recovery.ts";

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
