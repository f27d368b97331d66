import { findConfigurationError, memberLists } from "../configuration/index.ts";
import { isStorageId } from "../configuration/validate.ts";
import {
  type ApplyProgress,
  type Heartbeat,
  type InstallSnapshot,
  type Message,
  type PreVote,
  type Recover,
  type RecoverResponse,
  type RequestVote,
  readRejections,
  type SnapshotPrefix,
} from "../messages.ts";
import type { Entry, EntryKind, Index, SnapshotMetadata, Term } from "../types.ts";

/** No real group reaches this index or term. Accepting more could exhaust the safe integers. */
const highest = 2 ** 52;

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
/** A term or an index. */
const isPosition = (value: number): boolean =>
  Number.isSafeInteger(value) && value >= 0 && value <= highest;

/**
 * Whether a correct peer could have sent this message; for example, term 0 has no leader. Invalid
 * messages are dropped before they affect any state. Field types are checked too, because a custom
 * network may deliver anything.
 */
export function isWellFormed(message: Message): boolean {
  if (!isEnvelope(message)) return false;
  switch (message.type) {
    case "AppendEntries":
      return (
        message.term > 0 &&
        isPosition(message.prevLogIndex) &&
        isPosition(message.prevLogTerm) &&
        isPosition(message.leaderCommit) &&
        entriesFollow(message) &&
        (message.isCommitOnly === undefined ||
          (message.isCommitOnly === true && message.entries.length === 0))
      );
    case "AppendEntriesResponse":
      return (
        typeof message.rejected === "boolean" &&
        isPosition(message.index) &&
        isPosition(message.hintIndex) &&
        Number.isSafeInteger(message.hintTerm) &&
        // The term is -1 if the follower has no entry at the hint.
        message.hintTerm >= -1
      );
    case "RequestVote":
      return typeof message.leadershipTransfer === "boolean" && isBallot(message);
    case "PreVote":
      return isBallot(message);
    case "Heartbeat":
      return isHeartbeat(message);
    case "HeartbeatResponse":
      return isCount(message.readRound) && isApplyProgress(message.applyProgress);
    case "Recover":
    case "RecoverResponse":
      return isRecovery(message);
    case "InstallSnapshot":
      return isInstallSnapshot(message);
    case "SnapshotResumeOffset":
      return isPosition(message.index) && isPrefix(message.prefix);
    case "ReadIndex":
      return isCount(message.requestId) && typeof message.lease === "boolean";
    case "ReadIndexResponse":
      return (
        isCount(message.requestId) &&
        isPosition(message.index) &&
        (message.index === 0
          ? message.rejection !== null && readRejections.includes(message.rejection)
          : message.rejection === null)
      );
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return typeof message.granted === "boolean" && isKnownCommit(message);
    case "TimeoutNow":
      return true;
    default:
      return unknown(message);
  }
}

/** Whether a message is a response to an append, a heartbeat or a vote request. */
export function isResponse({ type }: Message): boolean {
  switch (type) {
    case "AppendEntriesResponse":
    case "HeartbeatResponse":
    case "Recover":
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return true;
    default:
      return false;
  }
}

function isEnvelope({ term, from, storageId, candidateStorageId }: Message): boolean {
  if (storageId !== undefined && !isStorageId(storageId)) return false;
  if (candidateStorageId !== undefined && !isStorageId(candidateStorageId)) return false;
  return isPosition(term) && Number.isSafeInteger(from) && from >= 1;
}

function isHeartbeat(message: Heartbeat): boolean {
  const { term, commitIndex, readRound, acknowledgedIndex = 0, acknowledgedTerm = 0 } = message;
  return (
    term > 0 &&
    isPosition(commitIndex) &&
    isCount(readRound) &&
    isPosition(acknowledgedIndex) &&
    isPosition(acknowledgedTerm)
  );
}

function isRecovery(message: Recover | RecoverResponse): boolean {
  if (!isCount(message.recoveryId) || message.recoveryId === 0) return false;
  return message.type === "Recover" || (message.term > 0 && isPosition(message.index));
}

function isInstallSnapshot({ snapshot, term, omitted }: InstallSnapshot): boolean {
  return (
    isSnapshot(snapshot) && snapshot.term <= term && (omitted === undefined || isPrefix(omitted))
  );
}

function isBallot(message: RequestVote | PreVote): boolean {
  const { lastLogIndex, lastLogTerm, term } = message;
  return (
    isPosition(lastLogIndex) &&
    isPosition(lastLogTerm) &&
    lastLogTerm <= term &&
    isKnownCommit(message)
  );
}

function isKnownCommit({
  commitIndex = 0,
  commitTerm = 0,
}: {
  readonly commitIndex?: Index;
  readonly commitTerm?: Term;
}): boolean {
  return isPosition(commitIndex) && isPosition(commitTerm);
}

function isSnapshot(snapshot: SnapshotMetadata): boolean {
  if (!isObject(snapshot) || !isObject(snapshot.configuration)) return false;
  const { index, term, configuration } = snapshot;
  if (
    !memberLists.every((name) => isNodeList(configuration[name])) ||
    typeof configuration.autoLeave !== "boolean"
  )
    return false;
  return (
    isPosition(index) &&
    index >= 1 &&
    isPosition(term) &&
    term >= 1 &&
    findConfigurationError(configuration) === null
  );
}

function isPrefix(prefix: SnapshotPrefix): boolean {
  return isObject(prefix) && isCount(prefix.bytes) && isCount(prefix.crc32);
}

function isApplyProgress(applyProgress: ApplyProgress | undefined): boolean {
  return (
    applyProgress === undefined ||
    (isObject(applyProgress) &&
      isPosition(applyProgress.appliedIndex) &&
      isCount(applyProgress.steps))
  );
}

/** Avoids `every`, which skips holes. A network that clones messages preserves them. */
function isNodeList(list: readonly unknown[]): boolean {
  if (!Array.isArray(list)) return false;
  for (const id of list) if (typeof id !== "number") return false;
  return true;
}

const isObject = (value: unknown): boolean => typeof value === "object" && value !== null;

/** Exhaustiveness check: a new type or kind without a case does not compile. */
function unknown(_value: never): false {
  return false;
}

/** Uses a switch because an object lookup cost a follower 5% of its time. */
function isEntryKind(kind: EntryKind): boolean {
  switch (kind) {
    case "command":
    case "noop":
    case "configuration":
    case "bootstrap":
      return true;
    default:
      return unknown(kind);
  }
}

/**
 * Entries must follow `prevLogIndex` without gaps, and terms must not decrease or exceed the
 * leader's.
 */
function entriesFollow(message: Message & { type: "AppendEntries" }): boolean {
  if (!Array.isArray(message.entries)) return false;
  let index = message.prevLogIndex;
  let term = message.prevLogTerm;
  for (const entry of message.entries as readonly Entry[]) {
    if (!isObject(entry) || entry.index !== ++index || !isPosition(entry.index)) return false;
    // Check the type first, because comparing arbitrary values can throw.
    if (!Number.isSafeInteger(entry.term) || entry.term < term) return false;
    if (!(entry.data instanceof Uint8Array) || !isEntryKind(entry.kind)) return false;
    term = entry.term;
  }
  return term <= message.term;
}
