import type { AppendEntries } from "../messages.js";
import type { Entry, Index } from "../types.js";
import { comingConfiguration } from "./outlook.js";
import type { Replica } from "./replica.js";

const nothing = new Uint8Array(0);

/** The same append as a witness gets it. */
export function withoutCommands(message: AppendEntries): AppendEntries {
  const blank = (entry: Entry): Entry =>
    entry.kind === "command" ? { ...entry, kind: "noop", data: nothing } : entry;
  return { ...message, entries: message.entries.map(blank), forWitness: true };
}

/**
 * How far a witness is sent the log: as far as it is on our disk, and on those of all other voters that keep up. A witness refuses its vote to whoever
 * holds less, and can neither lead nor hand entries on: were it ahead of them when we die, nobody could be elected. So it helps to commit only in the
 * place of a voter that has failed, which takes an election timeout or two to tell.
 */
export function witnessedIndex(raft: Replica): Index {
  let index = raft.withinZones(Math.min(raft.log.durableIndex, electableIndex(raft)));
  for (const id of raft.fullVoters) {
    const progress = raft.progressOf(id);
    if (progress?.keepsUp === true) index = Math.min(index, progress.matchIndex);
  }
  return Math.max(index, raft.log.committedIndex);
}

/** How far the log is held by somebody who can be elected later. A leader that is about to lose its vote is none: for its heirs no witness stands in. */
function electableIndex(raft: Replica): Index {
  const coming = comingConfiguration(raft);
  if (coming === null) return 0;
  if (coming.voters.includes(raft.id) || coming.votersOutgoing.includes(raft.id))
    return raft.log.lastIndex;
  const heirs = raft.progress.filter(
    ({ id, isWitness }) => !isWitness && coming.voters.includes(id),
  );
  return Math.max(0, ...heirs.map(({ matchIndex }) => matchIndex));
}
