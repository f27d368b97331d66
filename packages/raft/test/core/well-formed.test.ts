import { createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { RaftCore } from "../../src/core/index.ts";
import type { Message } from "../../src/index.ts";
import { group, TestReplica } from "./cluster.ts";
import { createLeader } from "./leader.ts";
import {
  accepted,
  append,
  createEntries,
  createSnapshot,
  heartbeat,
  heartbeatResponse,
  install,
  only,
  preVote,
  rejected,
  requestVote,
  timeoutNow,
  vote,
} from "./messages.ts";

const route = { from: 2, to: 1, term: 3 };
const rejectedRead = {
  type: "ReadIndexResponse",
  group: 0,
  ...route,
  requestId: 1,
  index: 0,
  rejection: "noLeader",
} as const;
const resumeOffset = {
  type: "SnapshotResumeOffset",
  group: 0,
  ...route,
  index: 1,
  prefix: { bytes: 1, crc32: 0 },
} as const;

/**
 * An object that throws when it is converted to a primitive, as in a comparison or a key lookup.
 */
const unconvertible: never = JSON.parse('{"toString":1,"valueOf":1}') as never;
const [validEntry] = createEntries(1, 1);

/** Messages that a correct peer never sends. */
const malformed: [string, Message][] = [
  [
    "an entry whose term cannot be compared",
    {
      ...append(route, [0, 0], []),
      entries: [{ ...validEntry, term: unconvertible }],
    } as unknown as Message,
  ],
  [
    "an entry whose kind cannot be a key",
    {
      ...append(route, [0, 0], []),
      entries: [{ ...validEntry, kind: unconvertible }],
    } as unknown as Message,
  ],
  [
    "an entry whose kind is an array",
    {
      ...append(route, [0, 0], []),
      entries: [{ ...validEntry, kind: ["command"] }],
    } as unknown as Message,
  ],
  ["a snapshot with non-numeric voters", createInvalidSnapshot()],
  ["a negative term", heartbeat({ ...route, term: -1 })],
  ["a term above the safe integers", heartbeat({ ...route, term: 2 ** 53 })],
  ["a term above 2^52", heartbeat({ ...route, term: 2 ** 52 + 1 })],
  ["a fractional term", requestVote({ ...route, term: 1.5 })],
  ["no sender", heartbeat({ ...route, from: 0 })],
  ["a fractional sender id", heartbeat({ ...route, from: 1.5 })],
  ["a leader of term 0", heartbeat({ ...route, term: 0 })],
  ["a negative prevLogIndex", append(route, [-1, 0], [])],
  ["a prevLogIndex above the safe integers", append(route, [2 ** 53, 1], [])],
  ["a prevLogIndex above 2^52", append(route, [2 ** 52 + 1, 1], [])],
  ["entries beyond index 2^52", append(route, [2 ** 52, 1], [1])],
  ["a negative prevLogTerm", append(route, [1, -1], [])],
  ["a prevLogTerm above the message term", append(route, [1, 4], [])],
  ["a negative commit index", append(route, [0, 0], [], -1)],
  ["entries with decreasing terms", append(route, [0, 0], [2, 1])],
  ["entries with a term below prevLogTerm", append(route, [1, 2], [1])],
  ["entries with a term above the message term", append(route, [0, 0], [4])],
  ["entries with a fractional term", append(route, [0, 0], [1.5])],
  [
    "entries with a gap",
    { ...append(route, [0, 0], []), entries: [...createEntries(1, 1), ...createEntries(3, 1)] },
  ],
  [
    "entries that do not follow prevLogIndex",
    { ...append(route, [0, 0], []), entries: createEntries(2, 1) },
  ],
  ["an acknowledged index below 0", accepted(route, -1)],
  ["a hint below 0", rejected(route, 1, -1, 0)],
  ["a hint term below -1", rejected(route, 1, 0, -2)],
  ["a candidate's index below 0", requestVote(route, -1, 0)],
  ["a lastLogTerm above the message term", requestVote(route, 1, 4)],
  ["a pre-vote whose lastLogTerm is NaN", preVote(route, 1, Number.NaN)],
  ["a vote whose granted field is not a boolean", { ...vote(route), granted: JSON.parse("1") }],
  ["a heartbeat's commit index below 0", heartbeat(route, -5)],
  ["a read round below 0", heartbeat(route, 0, -1)],
  ["an infinite read round", heartbeatResponse(route, Number.POSITIVE_INFINITY)],
  ["a snapshot term above the message term", install(route, createSnapshot(1, 4))],
  [
    "a snapshot with an inconsistent configuration",
    install(route, createSnapshot(1, 1, group([1], { learners: [1] }))),
  ],
  [
    "a negative read request id",
    { type: "ReadIndex", group: 0, ...route, requestId: -1, lease: false },
  ],
  [
    "a read whose lease field is not a boolean",
    { type: "ReadIndex", group: 0, ...route, requestId: 1, lease: JSON.parse("null") },
  ],
  [
    "a read index below 0",
    { type: "ReadIndexResponse", group: 0, ...route, requestId: 1, index: -1, rejection: null },
  ],
  [
    "a read response with both an index and a rejection",
    {
      type: "ReadIndexResponse",
      group: 0,
      ...route,
      requestId: 1,
      index: 1,
      rejection: "noLeader",
    },
  ],
  [
    "a read response with neither an index nor a rejection",
    { type: "ReadIndexResponse", group: 0, ...route, requestId: 1, index: 0, rejection: null },
  ],
  [
    "a read response with an unknown rejection",
    { ...rejectedRead, rejection: JSON.parse('"toString"') },
  ],
  [
    "an unknown message type",
    JSON.parse('{ "type": "Gossip", "group": 0, "from": 2, "to": 1, "term": 3 }'),
  ],
];

describe("invalid messages", () => {
  it.each(malformed)("drops %s without changing state", (_, message) => {
    for (const replica of [new TestReplica(1, { log: [1, 1] }), createLeader({ log: [1, 1] })]) {
      const before = replica.status;
      expect(replica.receiveAndSync(message)).toEqual([]);
      expect(replica.status).toEqual(before);
      expect(replica.traced("drop").at(-1)).toEqual({ type: "drop", message, reason: "malformed" });
    }
  });

  it("drops messages for another node or group", () => {
    const replica = new TestReplica(1);
    for (const message of [
      { ...heartbeat(route), to: 2 },
      { ...heartbeat(route), group: 1 },
    ])
      replica.receiveAndSync(message);
    expect(replica.traced("drop").map(({ reason }) => reason)).toEqual([
      "wrongRecipient",
      "wrongRecipient",
    ]);
    expect(replica.status.currentTerm).toBe(0);
  });

  it("drops messages from a second leader of the term without resetting the timer", () => {
    const replica = new TestReplica(1);
    replica.receiveAndSync(heartbeat({ ...route, from: 3 }));
    replica.step({ ticks: 9 });
    for (const message of [
      heartbeat(route),
      append(route, [0, 0], [3]),
      install(route, createSnapshot(1, 1)),
    ]) {
      expect(replica.receiveAndSync(message)).toEqual([]);
      expect(replica.traced("drop").at(-1)).toMatchObject({ reason: "secondLeader", message });
    }
    expect(replica.status).toMatchObject({ leaderId: 3, lastIndex: 0 });
    replica.step({ ticks: 2 });
    expect(replica.status.role).toBe("preCandidate");
  });

  it("drops responses from non-members without adopting their term", () => {
    const replica = new TestReplica(1);
    for (const message of [
      accepted({ ...route, from: 9 }, 0),
      heartbeatResponse({ ...route, from: 9 }),
      vote({ ...route, from: 9 }),
    ])
      replica.receiveAndSync(message);
    expect(replica.traced("drop").map(({ reason }) => reason)).toEqual([
      "unknownSender",
      "unknownSender",
      "unknownSender",
    ]);
    expect(replica.status.currentTerm).toBe(0);
  });

  it("accepts requests from unknown nodes, which may be new members", () => {
    const replica = new TestReplica(1);
    expect(replica.receiveAndSync(append({ ...route, from: 9 }, [0, 0], [3]))).toMatchObject([
      { to: 9, rejected: false, index: 1 },
    ]);
  });

  it("drops unsolicited responses and driver messages as unexpected", () => {
    const replica = new TestReplica(1, { hardState: { currentTerm: 3 } });
    for (const message of [
      accepted(route, 0),
      heartbeatResponse(route),
      resumeOffset,
      timeoutNow(route),
    ])
      replica.receiveAndSync(message);
    expect(replica.traced("drop").map(({ reason }) => reason)).toEqual(
      Array.from({ length: 4 }, () => "unexpected"),
    );
  });

  it("drops invalid messages without a trace listener", () => {
    const configuration = group([1]);
    const log = {
      compactedIndex: 0,
      lastIndex: 0,
      terms: [{ firstIndex: 0, term: 0 }],
      commitIndex: 0,
      appliedIndex: 0,
    };
    const hardState = { currentTerm: 0, votedFor: 0, commitIndex: 0 };
    const core = new RaftCore(
      { id: 1, group: 0, hardState, configuration, log },
      { preVote: false },
      createRandom(1),
    );
    let output = core.step({ campaign: true, messages: [heartbeat({ ...route, term: -1 })] });
    for (let turn = 0; turn < 2; turn++)
      output = core.step({ durableSequence: output.write?.sequence });
    expect(output.apply).toMatchObject({ from: 1, to: 1 });
    core.step({
      applied: { index: 1, configurations: output.apply?.entries ?? [] },
      unreachable: [1],
    });
    expect([core.currentTerm, core.leaderId, core.readableIndex]).toEqual([1, 1, 1]);
  });

  it("throws on an invalid initial configuration", () => {
    const setup = { configuration: group([2, 1]) };
    expect(() => new TestReplica(1, setup)).toThrow(
      /Invalid Raft configuration\. voters must be ascending/,
    );
  });
});

describe("forwarded reads", () => {
  const request: Message = {
    type: "ReadIndex",
    group: 0,
    from: 2,
    to: 1,
    term: 1,
    requestId: 4,
    lease: false,
  };

  it("get no response when the leader is deposed", () => {
    const leader = createLeader();
    leader.receive(request);
    expect(leader.receive(heartbeatResponse({ from: 3, to: 1, term: 2 }))).toEqual([]);
    expect(leader.reads).toEqual([]);
  });

  it("share the heartbeat of a tick in the same step", () => {
    const leader = createLeader();
    leader.receiveAndSync(accepted({ from: 2, to: 1, term: 1 }, 1));
    const heartbeats = only("Heartbeat", leader.step({ messages: [request], ticks: 1 }));
    expect(heartbeats.map(({ to, readRound }) => [to, readRound])).toEqual([
      [2, 1],
      [3, 1],
    ]);
    expect(leader.receive(heartbeatResponse({ from: 3, to: 1, term: 1 }, 1))).toContainEqual(
      expect.objectContaining({ type: "ReadIndexResponse", to: 2, requestId: 4, index: 1 }),
    );
  });
});

function createInvalidSnapshot(): Message {
  const message = install(route, createSnapshot(5, 2));
  const configuration = { ...message.snapshot.configuration, voters: [unconvertible] };
  return { ...message, snapshot: { ...message.snapshot, configuration } };
}
