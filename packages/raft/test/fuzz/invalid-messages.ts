import type { Configuration, Entry, Message } from "../../src/index.ts";
import type { MessageType } from "../../src/messages.ts";
import type { SeededRandom } from "../property/seeded-random.ts";
import {
  createConfiguration,
  type FuzzTarget,
  generatePlausible,
  nonMemberIds,
  pickOtherMember,
  pickTerm,
  responses,
  types,
} from "./plausible-messages.ts";

const invalidNumbers: readonly unknown[] = [
  Number.NaN,
  Number.POSITIVE_INFINITY,
  -1,
  -7,
  0.5,
  2 ** 53,
  2 ** 60,
  -(2 ** 53),
  "1",
  null,
  undefined,
  {},
];
/** The numeric fields that must be validated for each message type, in addition to the envelope. */
const numericFields: Readonly<Partial<Record<MessageType, readonly string[]>>> = {
  AppendEntries: ["prevLogIndex", "prevLogTerm", "leaderCommit"],
  AppendEntriesResponse: ["index", "hintIndex"],
  RequestVote: ["lastLogIndex", "lastLogTerm"],
  PreVote: ["lastLogIndex", "lastLogTerm"],
  Heartbeat: ["commitIndex", "readRound"],
  HeartbeatResponse: ["readRound"],
  ReadIndex: ["requestId"],
  ReadIndexResponse: ["requestId", "index"],
};

const invalidConfigurations: readonly Configuration[] = [
  createConfiguration({ voters: [3, 2, 1] }),
  createConfiguration({ voters: [1, 1, 2] }),
  createConfiguration({ voters: [1, 2, 0] }),
  createConfiguration({ voters: [1, 2.5] }),
  createConfiguration({ voters: [1, Number.NaN] }),
  createConfiguration({ voters: [], learners: [1] }),
  createConfiguration({ learners: [2] }),
  createConfiguration({ learnersNext: [2] }),
  createConfiguration({ autoLeave: true }),
  createConfiguration({ storageIds: { 1: -1 } }),
  createConfiguration({ storageIds: { 99: 1 } }),
  createConfiguration({ voters: Array.from({ length: 1025 }, (_, at) => at + 1) }),
];

/**
 * Generates a message that must be dropped without any other effect, whatever its sender and the
 * state of the replica.
 */
export function generateInvalid(target: FuzzTarget): Message {
  const { random } = target;
  const type = random.pick(types);
  const sender = random.chance(0.5) ? pickOtherMember(target) : random.pick(nonMemberIds);
  const message = generatePlausible(target, type, sender, pickTerm(target));
  switch (random.below(8)) {
    case 0:
      return { ...message, group: random.pick([1, -1, Number.NaN, 2 ** 53]) };
    case 1:
      return { ...message, to: random.pick([0, 9, pickOtherMember(target), Number.NaN]) };
    case 2:
      return { ...message, from: random.pick([...invalidNumbers, 0]) } as Message;
    case 3:
      return { ...message, term: random.pick(invalidNumbers) } as Message;
    case 4:
      return {
        ...message,
        type: random.pick(["Nonsense", "", "__proto__", "constructor", null]),
      } as unknown as Message;
    case 5:
      return generatePlausible(
        target,
        random.pick(responses),
        random.pick(nonMemberIds),
        pickTerm(target),
      );
    case 6:
      return malform(target, message);
    default:
      return random.chance(0.5)
        ? generateInvalidSnapshot(target, sender)
        : generatePlausible(target, "SnapshotResumeOffset", sender, 0);
  }
}

/** Makes one numeric field invalid, or makes the entries non-consecutive. */
function malform(target: FuzzTarget, message: Message): Message {
  const { random } = target;
  const fields = numericFields[message.type];
  if (message.type === "AppendEntries" && random.chance(0.6))
    return withBadEntries(random, message);
  if (message.type === "AppendEntriesResponse" && random.chance(0.2))
    return { ...message, hintTerm: random.pick([-2, 0.5, 2 ** 53, Number.NaN]) };
  if (message.type === "RequestVoteResponse" || message.type === "PreVoteResponse")
    return { ...message, granted: 1 } as unknown as Message;
  if (fields === undefined) return { ...message, term: Number.NaN };
  return { ...message, [random.pick(fields)]: random.pick(invalidNumbers) } as Message;
}

function withBadEntries(
  random: SeededRandom,
  message: Message & { type: "AppendEntries" },
): Message {
  const { prevLogIndex: at, prevLogTerm, term } = message;
  const entry = (index: number, entryTerm: number): Entry => ({
    index,
    term: entryTerm,
    kind: "command",
    data: new Uint8Array(1),
  });
  const entries = random.pick([
    [entry(at, prevLogTerm)],
    [entry(at + 2, prevLogTerm)],
    [entry(at + 1, term), entry(at + 3, term)],
    [entry(at + 2, term), entry(at + 1, term)],
    [entry(at + 1, prevLogTerm - 1)],
    [entry(at + 1, Number.NaN)],
    [entry(at + 1, term + 1)],
    [entry(Number.NaN, term)],
  ]);
  return { ...message, entries };
}

function generateInvalidSnapshot(target: FuzzTarget, from: number): Message {
  const { random, status } = target;
  const snapshot = random.pick([
    { index: 9, term: 1, configuration: random.pick(invalidConfigurations) },
    { index: 0, term: 1, configuration: createConfiguration({}) },
    { index: 9, term: 0, configuration: createConfiguration({}) },
    { index: 2 ** 53, term: 1, configuration: createConfiguration({}) },
    { index: 9, term: 2 ** 53, configuration: createConfiguration({}) },
    { index: 9, term: status.currentTerm + 50, configuration: createConfiguration({}) },
  ]);
  return {
    type: "InstallSnapshot",
    group: 0,
    from,
    to: status.id,
    term: status.currentTerm + random.below(3),
    snapshot,
  };
}
