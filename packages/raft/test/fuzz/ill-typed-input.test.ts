import { describe, expect, it } from "vitest";
import type { InstallSnapshot, Message, PeerReceiver } from "../../src/index.ts";
import { catchError, Group, set } from "../node/group.ts";

/** Values of the wrong type or range that untyped code might pass. */
const badValues: readonly unknown[] = [
  undefined,
  null,
  true,
  "x",
  -1,
  0.5,
  Number.NaN,
  2 ** 53,
  1n,
  {},
  [],
  [null],
  [{}],
  ["x"],
  () => 1,
];

const head = { group: 0, from: 2, to: 1, term: 1 };
const configuration = {
  voters: [1, 2, 3],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  storageIds: { 2: 20 },
};
const entry = { index: 1, term: 1, kind: "command", data: Uint8Array.of(1) };
/** One sample of each message. Each field, at any depth, is replaced by each bad value in turn. */
const samples: readonly object[] = [
  {
    ...head,
    type: "AppendEntries",
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries: [entry],
    leaderCommit: 0,
  },
  { ...head, type: "AppendEntriesResponse", rejected: false, index: 0, hintIndex: 0, hintTerm: 0 },
  { ...head, type: "InstallSnapshot", snapshot: { index: 9, term: 1, configuration } },
  {
    ...head,
    type: "InstallSnapshot",
    snapshot: { index: 9, term: 1, configuration },
    omitted: { bytes: 1, crc32: 0 },
  },
  {
    ...head,
    type: "RequestVote",
    lastLogIndex: 9,
    lastLogTerm: 1,
    leadershipTransfer: false,
    commitIndex: 1,
    commitTerm: 1,
  },
  { ...head, type: "RequestVoteResponse", granted: true, commitIndex: 1, commitTerm: 1 },
  { ...head, type: "PreVote", lastLogIndex: 9, lastLogTerm: 1, commitIndex: 1, commitTerm: 1 },
  { ...head, type: "PreVoteResponse", granted: true, commitIndex: 1, commitTerm: 1 },
  { ...head, type: "Heartbeat", commitIndex: 1, readRound: 1 },
  { ...head, type: "HeartbeatResponse", readRound: 1 },
  { ...head, type: "ReadIndex", requestId: 1, lease: false },
  { ...head, type: "ReadIndexResponse", requestId: 1, index: 1, rejection: null },
  { ...head, type: "TimeoutNow" },
  { ...head, type: "RequestVoteResponse", granted: true, storageId: 20, candidateStorageId: 10 },
  {
    ...head,
    type: "SnapshotResumeOffset",
    index: 1,
    prefix: { bytes: 1, crc32: 0 },
  },
];

/** Yields every copy of `value` with one part replaced by a bad value. */
function* withBadValues(value: unknown): Generator<unknown> {
  yield* badValues;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const [key, part] of Object.entries(value)) {
    for (const bad of withBadValues(part)) {
      if (Array.isArray(value)) yield value.map((item, at) => (String(at) === key ? bad : item));
      else yield { ...value, [key]: bad };
    }
  }
}

/** Opens a group of three and returns the network receiver of member 1. */
async function openWithReceiver(): Promise<{ group: Group; receiver: PeerReceiver }> {
  const receivers: PeerReceiver[] = [];
  const group = await Group.open({
    dependencies: (id, { network }) => ({
      network: {
        send: (to, messages) => network.send(to, messages),
        sendSnapshot: (...args) => network.sendSnapshot(...args),
        attach: (groupId, receiver) => {
          if (id === 1) receivers.push(receiver);
          return network.attach(groupId, receiver);
        },
      },
    }),
  });
  const [receiver] = receivers;
  if (receiver === undefined) throw new Error("member 1 has not attached");
  return { group, receiver };
}

// biome-ignore lint/correctness/useYield: it throws before the first chunk.
async function* failingChunks(): AsyncGenerator<Uint8Array, void, void> {
  throw new Error("the snapshot stream failed");
}

describe.each(["leader", "follower"])("a %s that receives ill-typed messages", (role) => {
  it.each(samples.map((sample) => [(sample as Message).type, sample] as const))(
    "survives a malformed %s",
    async (_type, sample) => {
      const { group, receiver } = await openWithReceiver();
      await group.elect(role === "leader" ? 1 : 3);
      const { node } = group.member(1);
      const from = role === "leader" ? 2 : 3;
      for (const bad of withBadValues({ ...sample, from, term: node.status().currentTerm })) {
        const message = bad as Message;
        receiver.receive(from, [message]);
        const isSnapshot = typeof bad === "object" && bad !== null && "snapshot" in bad;
        if (isSnapshot)
          await group.waitFor(
            catchError(receiver.receiveSnapshot(from, message as InstallSnapshot, failingChunks())),
          );
      }
      await group.advance(50);
      expect(node.stoppedBy).toBeNull();
      // Some variants are a valid TimeoutNow or carry a higher term, which causes an election.
      await group.until(() => [...group.members.values()].some((member) => member.isLeader));
      await group.advance(500);
      const leader = group.member(group.member(2).node.leaderId);
      expect(await group.waitFor(leader.node.propose(set("a")))).toBeNull();
      await group.close();
    },
  );
});

describe("an untyped caller", () => {
  it("gets errors for invalid changes without stopping the node", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { node } = leader;
    const change = {
      transition: "auto",
      changes: [{ type: "addLearner", nodeId: 9, context: Uint8Array.of(1) }],
    };
    for (const bad of withBadValues(change)) {
      const outcome = await group.waitFor(catchError(node.changeMembership(bad as never)));
      if (!(outcome instanceof Error)) continue;
      expect(String(outcome)).toMatch(/TypeError|CHANGE_REJECTED|RaftError|BUSY/);
    }
    for (const bad of badValues) {
      const calls: Promise<unknown>[] = [
        node.addLearner(bad as never),
        node.removeMember(bad as never),
        node.transferLeadership(bad as never),
      ];
      void Promise.all(calls.map(catchError));
      await group.advance(3);
    }
    expect(node.stoppedBy).toBeNull();
    await group.close();
  });
});
