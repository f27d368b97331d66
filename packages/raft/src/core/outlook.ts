import {
  applyConfigurationChange,
  type Configuration,
  decodeConfigurationChange,
  restoreMembership,
} from "../configuration/index.js";
import type { Entry } from "../types.js";
import type { FetchedEntries } from "./input-output.js";
import type { Outlook, Replica } from "./replica.js";

/** On a leader: what the membership comes to if all of its log is committed. Null until storage has given what memory does not hold. */
export function comingConfiguration(raft: Replica): Configuration | null {
  const { log, configuration, config } = raft;
  if (raft.changesAhead.length === 0 && log.appliedIndex >= raft.unseenUpTo) return configuration;
  const index = Math.max(log.appliedIndex, raft.configurationIndex);
  if (raft.outlook === null || raft.outlook.index < index)
    raft.outlook = { index, configuration, fetchInTick: 0 };
  const { outlook } = raft;
  const from = outlook.index + 1;
  if (log.isCached(from))
    lookThrough(outlook, log.cached(from, log.lastIndex, Number.POSITIVE_INFINITY));
  if (outlook.index === log.lastIndex) return outlook.configuration;
  if (raft.tickCount >= outlook.fetchInTick) {
    outlook.fetchInTick = raft.tickCount + config.electionTicks;
    raft.fetches.push({
      peer: raft.id,
      from,
      to: log.firstCachedIndex - 1,
      maxBytes: config.maxAppendBytes,
    });
  }
  return null;
}

/** What {@link comingConfiguration} asked for, perhaps in an earlier term. */
export function handleOwnFetched(
  { outlook, log }: Replica,
  { from, entries }: FetchedEntries,
): void {
  if (
    outlook?.index !== from - 1 ||
    entries.length === 0 ||
    !entries.every(({ index, term }) => log.matches(index, term))
  )
    return;
  outlook.fetchInTick = 0;
  lookThrough(outlook, entries);
}

function lookThrough(outlook: Outlook, entries: readonly Entry[]): void {
  outlook.index += entries.length;
  for (const { kind, data, index } of entries) {
    if (kind !== "configuration") continue;
    const change = decodeConfigurationChange(data);
    const before = restoreMembership(outlook.configuration, index);
    const after =
      change.accepted && before.accepted
        ? applyConfigurationChange(before.membership, index, change.value)
        : null;
    if (after?.accepted === true) outlook.configuration = after.membership.configuration;
  }
}
