import { createArgumentError } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { type Configuration, emptyConfiguration, listMembers } from "../configuration/index.ts";
import type { LogStorage, StoredLog } from "../interfaces.ts";
import type { SnapshotMetadata } from "../types.ts";
import type { RaftNodeDependencies, RaftNodeIdentity } from "./node-dependencies.ts";
import { replayMembership } from "./replay-membership.ts";

interface Stored {
  readonly log: StoredLog;
  readonly snapshot: SnapshotMetadata | null;
  /** The initial voters of the last start, or null if they were not recorded. */
  readonly previousVoters: readonly NodeId[] | null;
}

const readBytes = 64 * 1024;

/**
 * A stored configuration takes precedence over `initialConfiguration`. If that is edited to add
 * voters, this node keeps its old group, while the new nodes start with the edited list. If they
 * are a quorum of it, they elect a leader with an empty history. This check refuses such a list.
 *
 * An unedited list can look the same, once most of its voters have left the group and the log has
 * been compacted. The list of the previous start tells the two apart. Without it, a list is refused
 * only if it contains all the stored voters, as an edit that adds some does.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`
 */
export async function checkInitialConfiguration(
  { id, group = 0, initialConfiguration: { voters }, recoverIfEmpty }: RaftNodeIdentity,
  { storage, logger }: Pick<RaftNodeDependencies<unknown>, "storage" | "logger">,
  { log, snapshot, previousVoters }: Stored,
): Promise<void> {
  // With `recoverIfEmpty`, empty nodes form no group by themselves.
  if (recoverIfEmpty === true) return;
  if (previousVoters?.length === voters.length && voters.every((v) => previousVoters.includes(v)))
    return;
  const known = new Set([id]);
  const listUnknown = (): NodeId[] => voters.filter((voter) => !known.has(voter));
  const hasUnknownQuorum = (): boolean => listUnknown().length > voters.length / 2;
  if (!hasUnknownQuorum()) return;
  // A log that was never compacted shows every member that the group has had.
  const base = log.compactedIndex === 0 ? null : snapshot;
  let current = emptyConfiguration;
  let wasMember = false;
  for await (current of readConfigurations(storage, group, log, base)) {
    const members = listMembers(current);
    wasMember ||= members.includes(id);
    for (const member of members) known.add(member);
    if (!hasUnknownQuorum()) return;
  }
  if (!wasMember) return;
  const isWidened = current.voters.every((voter) => voters.includes(voter));
  if (previousVoters === null && base !== null && !isWidened) {
    const fields = { initialVoters: voters, storedVoters: current.voters };
    logger?.warn(fields, "Most initial voters are not members; never start them with that list");
    return;
  }
  throw createArgumentError(
    "openRaftNode()",
    `initialConfiguration has the voters [${voters}], but the stored group has [${current.voters}]. Nodes [${listUnknown()}] would form a second group with an empty history. Start this node with the voters [${current.voters}]. To add the others, stop them, empty their storage, open them with emptyConfiguration, and call addVoter() on the leader`,
  );
}

/** Yields the snapshot's configuration and each later one in the log, committed or not. */
async function* readConfigurations(
  storage: LogStorage,
  group: number,
  { lastIndex }: StoredLog,
  snapshot: SnapshotMetadata | null,
): AsyncGenerator<Configuration, void, void> {
  let configuration = snapshot?.configuration ?? emptyConfiguration;
  yield configuration;
  for (let next = (snapshot?.index ?? 0) + 1; next <= lastIndex;) {
    const entries = await storage.read(group, next, lastIndex, readBytes);
    if (entries.length === 0) return;
    next += entries.length;
    for (const entry of entries) {
      // Without a first configuration, the log cannot show who the members were.
      if (entry.index === 1 && entry.kind !== "bootstrap") return;
      if (entry.kind !== "configuration" && entry.kind !== "bootstrap") continue;
      configuration = replayMembership(configuration, [entry]);
      yield configuration;
    }
  }
}
