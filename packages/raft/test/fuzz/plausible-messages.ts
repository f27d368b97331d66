import type { Configuration, Entry, Message, RaftStatus } from "../../src/index.ts";
import type { MessageType } from "../../src/messages.ts";
import type { LogImage } from "../property/log-image.ts";
import type { SeededRandom } from "../property/seeded-random.ts";

/** Node ids that belong to no member. */
export const nonMemberIds = [77, 4_000_000_000, Number.MAX_SAFE_INTEGER];
export const responses = [
  "AppendEntriesResponse",
  "HeartbeatResponse",
  "RequestVoteResponse",
  "PreVoteResponse",
] as const;
/** The message types that the core handles. */
export const types: readonly MessageType[] = [
  ...responses,
  ...([
    "AppendEntries",
    "InstallSnapshot",
    "RequestVote",
    "PreVote",
    "Heartbeat",
    "ReadIndex",
    "ReadIndexResponse",
    "TimeoutNow",
  ] as const),
  ...(["SnapshotResumeOffset", "Recover", "RecoverResponse"] as const),
];

export const createConfiguration = (parts: Partial<Configuration>): Configuration => ({
  ...{ voters: [1, 2, 3], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
  ...parts,
});

/** The replica that a message is generated for. */
export interface FuzzTarget {
  readonly random: SeededRandom;
  readonly status: RaftStatus;
  readonly members: number;
  readonly log: LogImage;
}

/** Picks an index at or near a boundary of the log, or a huge one. */
export const pickIndex = ({ random, status }: FuzzTarget): number =>
  random.pick([
    0,
    1,
    status.commitIndex,
    status.lastIndex,
    status.lastIndex + 1,
    random.below(status.lastIndex + 5),
    2 ** 40,
    2 ** 53 - 1,
  ]);

export const pickOtherMember = ({ random, status, members }: FuzzTarget): number =>
  1 + ((status.id + random.below(members - 1)) % members);

export function generateEntries(target: FuzzTarget, prevLogIndex: number, term: number): Entry[] {
  const { random } = target;
  const kind = random.pick(["command", "noop", "configuration", "bootstrap"] as const);
  return Array.from({ length: random.below(4) }, (_, at) => ({
    index: prevLogIndex + 1 + at,
    term,
    kind,
    data: random.bytes(random.below(6)),
  }));
}

/** Generates a message that a correct peer could send, though not necessarily in this state. */
export function generatePlausible(
  target: FuzzTarget,
  type: MessageType,
  from: number,
  term: number,
): Message {
  const { random, status } = target;
  const head = { group: 0, from, to: status.id, term } as const;
  const log = {
    lastLogIndex: pickIndex(target),
    lastLogTerm: random.below(Math.min(term, 1000) + 1),
  };
  switch (type) {
    case "AppendEntries": {
      const prevLogIndex = Math.min(pickIndex(target), 2 ** 52);
      const prevLogTerm = random.below(Math.min(term, 1000) + 1);
      return {
        type,
        ...head,
        prevLogIndex,
        prevLogTerm,
        entries: generateEntries(target, prevLogIndex, term),
        leaderCommit: pickIndex(target),
      };
    }
    case "AppendEntriesResponse": {
      const hint = { hintIndex: pickIndex(target), hintTerm: random.below(5) - 1 };
      return { type, ...head, rejected: random.chance(0.5), index: pickIndex(target), ...hint };
    }
    case "InstallSnapshot":
      return {
        type,
        ...head,
        snapshot: {
          index: 1 + random.below(50),
          term: Math.max(1, Math.min(term, 3)),
          configuration: createConfiguration({}),
        },
      };
    case "RequestVote":
      return { type, ...head, ...log, leadershipTransfer: random.chance(0.5) };
    case "PreVote":
      return { type, ...head, ...log };
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return { type, ...head, granted: random.chance(0.7) };
    case "Heartbeat":
      return { type, ...head, commitIndex: pickIndex(target), readRound: pickIndex(target) };
    case "HeartbeatResponse":
      return { type, ...head, readRound: pickIndex(target) };
    case "ReadIndex":
      return { type, ...head, requestId: pickIndex(target), lease: random.chance(0.5) };
    case "ReadIndexResponse":
      return {
        ...{ type, ...head, requestId: pickIndex(target) },
        ...(random.chance(0.2)
          ? { index: 0, rejection: random.pick(["noLeader", "tooManyReads"] as const) }
          : { index: 1 + pickIndex(target), rejection: null }),
      };
    case "Recover":
      return { type, ...head, recoveryId: 1 + random.below(3) };
    case "RecoverResponse":
      return { type, ...head, recoveryId: 1 + random.below(3), index: pickIndex(target) };
    case "SnapshotResumeOffset":
      return {
        type,
        ...head,
        index: pickIndex(target),
        prefix: { bytes: pickIndex(target), crc32: random.uint32() },
      };
    case "TimeoutNow":
      return { type, ...head };
  }
}

/** Picks a term that is small, near the current one, or huge. */
export const pickTerm = ({ random, status }: FuzzTarget): number =>
  random.pick([
    0,
    1,
    status.currentTerm,
    status.currentTerm + 1,
    status.currentTerm + 9,
    2 ** 52,
    2 ** 53 - 1,
  ]);
