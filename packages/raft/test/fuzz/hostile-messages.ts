import type { Message } from "../../src/index.ts";
import {
  type FuzzTarget,
  generateEntries,
  generatePlausible,
  nonMemberIds,
  pickIndex,
  pickOtherMember,
  pickTerm,
  types,
} from "./plausible-messages.ts";

/**
 * Generates a well-formed message that no correct peer sent and that Raft must tolerate. It
 * excludes false claims by a member about its log, vote or commit index, because Raft does not
 * tolerate those.
 */
export function generateHarmless(target: FuzzTarget): Message {
  const { random, status } = target;
  const { currentTerm, commitIndex, leaderId } = status;
  const member = pickOtherMember(target);
  const nonMember = random.pick(nonMemberIds);
  const past = random.below(currentTerm);
  switch (random.below(8)) {
    case 0:
      return generateVoteRequest(target, nonMember);
    case 1:
      return generatePlausible(
        target,
        random.pick(["AppendEntries", "Heartbeat", "InstallSnapshot"]),
        member,
        past,
      );
    case 2:
      return generatePlausible(
        target,
        random.pick([
          "RequestVoteResponse",
          "AppendEntriesResponse",
          "HeartbeatResponse",
          "TimeoutNow",
        ]),
        member,
        past,
      );
    case 3: {
      // A message from a second leader in the current term, or from a stale term if there is no
      // leader.
      const other = leaderId === 0 || leaderId === member ? nonMember : member;
      const term = leaderId === 0 ? past : currentTerm;
      return generatePlausible(
        target,
        random.pick(["AppendEntries", "Heartbeat", "InstallSnapshot", "TimeoutNow"]),
        other,
        term,
      );
    }
    case 4:
      return generateConflictingAppend(
        target,
        leaderId === 0 || leaderId === status.id ? member : leaderId,
      );
    case 5: {
      const rejected = {
        rejected: true,
        index: pickIndex(target),
        hintIndex: pickIndex(target),
        hintTerm: random.below(4) - 1,
      };
      const beyond = {
        rejected: false,
        index: status.lastIndex + 1 + random.below(9),
        hintIndex: 0,
        hintTerm: 0,
      };
      const head = {
        type: "AppendEntriesResponse",
        group: 0,
        from: member,
        to: status.id,
        term: currentTerm,
      } as const;
      return { ...head, ...random.pick([rejected, beyond]) };
    }
    case 6:
      // Use a request id that the member never uses, or it would mistake the response for one to
      // its own request. Request ids are unique across restarts.
      return {
        ...generatePlausible(
          target,
          "ReadIndex",
          random.chance(0.5) ? member : nonMember,
          currentTerm,
        ),
        requestId: 2 ** 45,
      } as Message;
    default:
      return random.chance(0.5)
        ? {
            type: "ReadIndexResponse",
            group: 0,
            from: member,
            to: status.id,
            term: currentTerm,
            requestId: 2 ** 45,
            index: commitIndex + 1000,
            rejection: null,
          }
        : {
            type: "HeartbeatResponse",
            group: 0,
            from: member,
            to: status.id,
            term: currentTerm,
            readRound: 2 ** 45,
          };
  }
}

/**
 * Generates a vote request of any term from a non-member. Granted votes are never counted.
 * `leadershipTransfer` stays false, because setting it would be a Byzantine fault.
 */
function generateVoteRequest(target: FuzzTarget, nonMember: number): Message {
  const { random, status } = target;
  const term = status.currentTerm + random.pick([0, 1, 2 ** 33, 2 ** 52]);
  const request = generatePlausible(
    target,
    random.pick(["RequestVote", "PreVote"]),
    nonMember,
    random.pick([term, 2 ** 53 - 1]),
  );
  return request.type === "RequestVote" ? { ...request, leadershipTransfer: false } : request;
}

/**
 * Generates an append with the leader's id and term whose entries conflict with committed ones or
 * follow a missing entry.
 */
function generateConflictingAppend(target: FuzzTarget, from: number): Message {
  const { random, status } = target;
  const { currentTerm: term, commitIndex, lastIndex, id: to } = status;
  const head = { type: "AppendEntries", group: 0, from, to, term } as const;
  const isBelow = commitIndex > 0 && random.chance(0.6);
  const prevLogIndex = isBelow ? random.below(commitIndex) : lastIndex + 1 + random.below(9);
  const prevLogTerm = random.below(term + 1);
  return {
    ...head,
    prevLogIndex,
    prevLogTerm,
    entries: generateEntries(target, prevLogIndex, term),
    // A committed contradiction would not be harmless: the node would stop as diverged.
    leaderCommit: 0,
  };
}

/** Changes one random field of a message. */
export function mutate({ random }: FuzzTarget, message: Message): Message {
  const fields = Object.keys(message);
  const field = random.pick(fields) as keyof Message;
  const before: unknown = message[field];
  if (typeof before === "number") {
    return {
      ...message,
      [field]: random.pick([
        before + 1,
        before - 1,
        before * 2,
        0,
        1,
        2 ** 31,
        2 ** 53 - 1,
        Number.NaN,
      ]),
    };
  }
  if (typeof before === "boolean") return { ...message, [field]: !before };
  if (Array.isArray(before))
    return { ...message, [field]: random.chance(0.5) ? before.slice(1) : [...before, ...before] };
  return { ...message, term: message.term + 1 };
}

/** Generates any well-formed message, from any sender and of any term. */
export function generateByzantine(target: FuzzTarget): Message {
  const { random, status } = target;
  if (random.chance(0.3)) return generateMatchingAppend(target);
  const from = random.chance(0.8) ? pickOtherMember(target) : random.pick(nonMemberIds);
  const term = random.chance(0.7) ? status.currentTerm : pickTerm(target);
  const message = generatePlausible(target, random.pick(types), from, term);
  return random.chance(0.15) ? { ...message, storageId: 1 + random.below(2) } : message;
}

/**
 * Generates an append from the current or a new leader that extends the replica's log or replaces
 * its tail.
 */
function generateMatchingAppend(target: FuzzTarget): Message {
  const { random, status, log } = target;
  const isNew = status.leaderId === 0 || status.leaderId === status.id || random.chance(0.2);
  const from = isNew ? pickOtherMember(target) : status.leaderId;
  const term = status.currentTerm + (isNew ? 1 : 0);
  const prevLogIndex = Math.min(
    status.lastIndex,
    status.commitIndex + random.below(status.lastIndex - status.commitIndex + 1),
  );
  const prevLogTerm = Math.max(0, log.termAt(prevLogIndex));
  const entries = generateEntries(
    target,
    prevLogIndex,
    prevLogTerm + random.below(Math.max(1, term - prevLogTerm + 1)),
  );
  return {
    type: "AppendEntries",
    group: 0,
    from,
    to: status.id,
    term,
    prevLogIndex,
    prevLogTerm,
    entries,
    leaderCommit: pickIndex(target),
  };
}
