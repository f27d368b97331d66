import { describe, expect, it } from "vitest";
import type { ForwardProposals, Message, PeerReceiver } from "../../src/index.js";
import { FakePeer, Group, outcomeOf, set } from "./group.js";

const forwardsOf = (peer: FakePeer): ForwardProposals[] => peer.heard("ForwardProposals");

/** The answer of leader `from` that the one command of `forward` stands at index 1. */
const placed = (forward: ForwardProposals | undefined, from: number, term: number): Message => ({
  type: "ForwardProposalsResponse",
  group: 0,
  from,
  to: 1,
  term,
  requestId: forward?.requestId ?? 0,
  count: 1,
  firstIndex: 1,
  entryTerm: term,
  rejection: null,
});

/** Node 1, whose leader is played by the test. */
async function ledByTest(
  options = {},
): Promise<{ group: Group; leader: FakePeer; heartbeat: () => void }> {
  const group = new Group({ options });
  const leader = new FakePeer(2, group.hub);
  await group.start(1);
  const heartbeat = (): void =>
    leader.say({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
  heartbeat();
  await group.pass(2);
  return { group, leader, heartbeat };
}

describe("a proposal on a follower", () => {
  it("goes to the leader, and gives the result of the follower's own state machine", async () => {
    const group = await Group.open({
      ports: (id, { stateMachine }) => ({
        stateMachine: {
          apply: async (commands) =>
            (await stateMachine.apply(commands)).map((result) => `${result} by ${id}`),
        },
      }),
    });
    await group.elect(1);
    expect(await group.settled(group.member(2).node.propose(set("a", "1")))).toBe("null by 2");
    expect(await group.settled(group.member(3).node.propose(set("a", "2")))).toBe("1 by 3");
    expect(await group.settled(group.member(1).node.propose(set("a", "3")))).toBe("2 by 1");
    await group.close();
  });

  it("keeps the order of the calls, in one message per turn", async () => {
    const group = await Group.open();
    await group.elect(1);
    const { node, sent } = group.member(2);
    sent.length = 0;
    const results = Promise.all(["1", "2", "3", "4"].map((value) => node.propose(set("a", value))));
    await group.pass(1);
    const forwarded = sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    expect(forwarded).toHaveLength(1);
    expect(await group.settled(results)).toEqual([null, "1", "2", "3"]);
    await group.close();
  });

  it("is refused with NOT_LEADER while nobody leads", async () => {
    const group = await Group.open();
    const refused = await group.settled(outcomeOf(group.member(1).node.propose(set("a"))));
    expect(refused).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 0 },
    });
    await group.close();
  });

  it("that was given up before its turn is never sent", async () => {
    const { group, leader } = await ledByTest();
    const abort = new AbortController();
    const given = outcomeOf(group.member(1).node.propose(set("a"), { signal: abort.signal }));
    abort.abort("enough");
    await group.pass(5);
    expect(await given).toBe("enough");
    expect(forwardsOf(leader)).toEqual([]);
    await group.close();
  });
});

describe("what the leader refuses", () => {
  it("comes back with the leader's reason, and what it took before stands", async () => {
    const group = new Group({ voters: [1, 2] });
    // A command costs 256 bytes beside its data.
    await group.start(1, { maxEntryBytes: 100, maxUncommittedBytes: 800 });
    await group.start(2);
    await group.elect(1);
    const { node } = group.member(2);
    const small = set("a", "1");
    const outcomes = await group.settled(
      Promise.all(
        [small, small, set("b", "x".repeat(100)), small].map((command) =>
          outcomeOf(node.propose(command)),
        ),
      ),
    );
    expect(outcomes.slice(0, 2)).toEqual([null, "1"]);
    expect(outcomes.slice(2)).toMatchObject([
      { code: "OCTOPII_RAFT_ENTRY_TOO_LARGE", outcome: "failed" },
      { code: "OCTOPII_RAFT_ENTRY_TOO_LARGE", outcome: "failed" },
    ]);
    const many = await group.settled(
      Promise.all([small, small, small, small].map((command) => outcomeOf(node.propose(command)))),
    );
    expect(many.slice(0, 2)).toEqual(["1", "1"]);
    expect(many[3]).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
    await group.close();
  });

  it("is TRANSFERRING while it hands leadership over", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.cut(1, 3);
    const transfer = outcomeOf(leader.node.transferLeadership(3));
    await group.pass(2);
    const refused = await group.settled(outcomeOf(group.member(2).node.propose(set("a"))));
    expect(refused).toMatchObject({ code: "OCTOPII_RAFT_TRANSFERRING", outcome: "failed" });
    await group.settled(transfer);
    await group.close();
  });

  it("is BUSY while more waits for its turn than its queue takes", async () => {
    const group = new Group({});
    await group.start(1, { maxQueuedProposals: 10 });
    await group.start(2);
    await group.start(3);
    await group.elect(1);
    const asked = [2, 3].map((id) =>
      Promise.all(
        Array.from({ length: 6 }, (_, at) =>
          outcomeOf(group.member(id).node.propose(set(`${id} ${at}`))),
        ),
      ),
    );
    const [first, second] = await group.settled(Promise.all(asked));
    expect(first).toEqual([null, null, null, null, null, null]);
    for (const outcome of second ?? [])
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
    expect(second).toHaveLength(6);
    await group.close();
  });

  it("because it leads no more says nothing of who does", async () => {
    const { group, leader } = await ledByTest();
    const refused = outcomeOf(group.member(1).node.propose(set("a")));
    await group.pass(2);
    const requestId = forwardsOf(leader)[0]?.requestId ?? 0;
    const head = {
      type: "ForwardProposalsResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      requestId,
    } as const;
    leader.say({ ...head, count: 0, firstIndex: 0, entryTerm: 0, rejection: "notLeader" });
    await group.pass(2);
    expect(await refused).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 0 },
    });
    await group.close();
  });
});

describe("a forwarded proposal in doubt", () => {
  it("is LEADERSHIP_LOST when another leads before the answer came, and may have been committed", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    leader.mayPass = ({ type }) => type !== "ForwardProposalsResponse";
    const lost = outcomeOf(group.member(2).node.propose(set("a")));
    await group.pass(10);
    await group.settled(outcomeOf(leader.node.transferLeadership(3)));
    expect(await group.settled(lost)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    expect(group.member(2).machine.get("a")).toBe("a");
    await group.close();
  });

  it.each([
    [
      "a candidate of a later term asks for its vote",
      { type: "RequestVote", from: 3, lastLogIndex: 0, lastLogTerm: 0, leadershipTransfer: true },
    ],
    [
      "the same leader leads a later term",
      { type: "Heartbeat", from: 2, commitIndex: 0, readRound: 0 },
    ],
  ] as const)(
    "is LEADERSHIP_LOST an election timeout after %s, if nobody answers it by then",
    async (_what, message) => {
      const { group } = await ledByTest();
      const lost = outcomeOf(group.member(1).node.propose(set("a")));
      await group.pass(2);
      new FakePeer(message.from, group.hub).say({ group: 0, to: 1, term: 6, ...message });
      let isSettled = false;
      void lost.then(() => {
        isSettled = true;
      });
      await group.pass(95);
      expect(isSettled).toBe(false);
      expect(await group.settled(lost, 20)).toMatchObject({
        code: "OCTOPII_RAFT_LEADERSHIP_LOST",
        outcome: "unknown",
      });
      await group.close();
    },
  );

  it("ends at its deadline when the question or the answer is lost", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { node } = group.member(2);
    for (const lossy of [leader, group.member(2)]) {
      lossy.mayPass = ({ type }) =>
        type !== "ForwardProposalsResponse" && type !== "ForwardProposals";
      const lost = await group.settled(outcomeOf(node.propose(set("a"), { timeoutMs: 50 })));
      expect(lost).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "unknown" });
      lossy.mayPass = () => true;
    }
    expect(await group.settled(node.propose(set("a", "2")))).toBe("a");
    await group.close();
  });

  it("ends at once when the leader cannot be reached", async () => {
    const receivers: PeerReceiver[] = [];
    const group = new Group({
      ports: (_id, { network }) => ({
        network: {
          ...network,
          attach: (of, receiver) => {
            receivers.push(receiver);
            return network.attach(of, receiver);
          },
        },
      }),
    });
    const leader = new FakePeer(2, group.hub);
    const { node } = await group.start(1);
    leader.say({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
    await group.pass(2);
    const lost = outcomeOf(node.propose(set("a")));
    await group.pass(2);
    receivers[0]?.unreachable(2);
    expect(await group.settled(lost, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    await group.close();
  });

  it("is LEADERSHIP_LOST when the answer comes after the entry, whose result has gone by", async () => {
    const { group, leader } = await ledByTest();
    const late = outcomeOf(group.member(1).node.propose(set("a")));
    await group.pass(2);
    const [forward] = forwardsOf(leader);
    const head = { group: 0, from: 2, to: 1, term: 5 } as const;
    const entry = {
      index: 1,
      term: 5,
      kind: "command",
      data: forward?.commands[0] ?? new Uint8Array(),
    } as const;
    leader.say({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    await group.pass(3);
    expect(group.member(1).machine.get("a")).toBe("a");
    const place = {
      requestId: forward?.requestId ?? 0,
      count: 1,
      firstIndex: 1,
      entryTerm: 5,
      rejection: null,
    };
    leader.say({ type: "ForwardProposalsResponse", ...head, ...place });
    expect(await group.settled(late, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    await group.close();
  });

  it("is LEADERSHIP_LOST, and failed, when another's entry stands in its place", async () => {
    const { group, leader } = await ledByTest();
    const lost = outcomeOf(group.member(1).node.propose(set("a")));
    await group.pass(2);
    const head = { group: 0, from: 2, to: 1, term: 5 } as const;
    const place = {
      requestId: forwardsOf(leader)[0]?.requestId ?? 0,
      count: 1,
      firstIndex: 1,
      entryTerm: 5,
      rejection: null,
    };
    leader.say({ type: "ForwardProposalsResponse", ...head, ...place });
    await group.pass(2);
    const entry = { index: 1, term: 6, kind: "command", data: set("b") } as const;
    const other = new FakePeer(3, group.hub);
    other.say({
      ...head,
      type: "AppendEntries",
      from: 3,
      term: 6,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.settled(lost, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "failed",
    });
    await group.close();
  });
});

describe("a proposal that the next leader overtakes", () => {
  it("is refused by the one that it was sent to, and has failed", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = group.member(2);
    follower.mayPass = ({ type }) => type !== "ForwardProposals";
    const refused = outcomeOf(follower.node.propose(set("a")));
    await group.pass(2);
    await group.settled(leader.node.transferLeadership(3));
    await group.until(() => follower.node.leaderId === 3);
    const late = follower.sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    group.hub.connect(2).send(1, late);
    expect(await group.settled(refused, 5)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    await group.close();
  });

  it("has its result if the old leader's word of its place comes late, and the next one has kept it", async () => {
    const { group, leader } = await ledByTest();
    const next = new FakePeer(3, group.hub);
    const kept = outcomeOf(group.member(1).node.propose(set("a")));
    await group.pass(2);
    const [forward] = forwardsOf(leader);
    const head = { group: 0, from: 3, to: 1, term: 6 } as const;
    next.say({ type: "Heartbeat", ...head, commitIndex: 0, readRound: 0 });
    await group.pass(2);
    leader.say(placed(forward, 2, 5));
    await group.pass(2);
    const entry = { index: 1, term: 5, kind: "command", data: set("a") } as const;
    next.say({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.settled(kept, 5)).toBeNull();
    await group.close();
  });

  it("does not take the place of one that the next leader has put there", async () => {
    const { group, leader } = await ledByTest();
    const next = new FakePeer(3, group.hub);
    const { node } = group.member(1);
    const replaced = outcomeOf(node.propose(set("a")));
    await group.pass(2);
    const head = { group: 0, from: 3, to: 1, term: 6 } as const;
    next.say({ type: "Heartbeat", ...head, commitIndex: 0, readRound: 0 });
    await group.pass(2);
    const newer = outcomeOf(node.propose(set("b")));
    await group.pass(2);
    next.say(placed(forwardsOf(next)[0], 3, 6));
    await group.pass(2);
    leader.say(placed(forwardsOf(leader)[0], 2, 5));
    // What the next leader has not committed may yet give way to it again.
    expect(await group.settled(replaced, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    const entry = { index: 1, term: 6, kind: "command", data: set("b") } as const;
    next.say({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.settled(newer, 5)).toBeNull();
    await group.close();
  });
});

describe("the queue of forwarded proposals", () => {
  it("is bounded, and what has settled makes room again", async () => {
    const { group, leader, heartbeat } = await ledByTest({
      maxQueuedProposals: 10,
      requestTimeoutMs: 50,
    });
    const { node } = group.member(1);
    const asked = Array.from({ length: 10 }, (_, at) => outcomeOf(node.propose(set(`${at}`))));
    expect(await outcomeOf(node.propose(set("one too many")))).toMatchObject({
      code: "OCTOPII_RAFT_BUSY",
      outcome: "failed",
    });
    await group.pass(2);
    expect(forwardsOf(leader)[0]?.commands).toHaveLength(10);
    expect(await outcomeOf(node.propose(set("still one too many")))).toMatchObject({
      code: "OCTOPII_RAFT_BUSY",
    });
    heartbeat();
    for (const outcome of await group.settled(Promise.all(asked)))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    heartbeat();
    const more = Array.from({ length: 10 }, (_, at) => outcomeOf(node.propose(set(`${at}`))));
    await group.pass(2);
    expect(forwardsOf(leader)).toHaveLength(2);
    expect(await group.settled(Promise.all(more))).toHaveLength(10);
    await group.close();
  });

  it("names its batches otherwise in every process, so that a late answer finds nobody", async () => {
    const ids: number[] = [];
    const group = new Group({});
    const leader = new FakePeer(2, group.hub);
    for (let life = 0; life < 3; life++) {
      const member = await group.start(1);
      leader.say({
        type: "Heartbeat",
        group: 0,
        from: 2,
        to: 1,
        term: 5,
        commitIndex: 0,
        readRound: 0,
      });
      await group.pass(2);
      const lost = outcomeOf(member.node.propose(set("a")));
      await group.pass(2);
      ids.push(forwardsOf(leader).at(-1)?.requestId ?? 0);
      await member.crash();
      expect(await lost).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    }
    expect(new Set(ids).size).toBe(3);
  });

  it("go to the leader as far as the way there has room, and the rest when it has answered", async () => {
    const { group, leader } = await ledByTest({
      maxInflightBytes: 50_000,
      maxAppendBytes: 20_000,
      maxEntryBytes: 20_000,
    });
    const { node } = group.member(1);
    const refused: unknown[] = [];
    for (let i = 0; i < 20; i++)
      node.propose(new Uint8Array(10_000)).catch((error: unknown) => refused.push(error));
    await group.pass(3);
    const sent = (): number =>
      forwardsOf(leader).reduce((sum, { commands }) => sum + commands.length, 0);
    expect(sent()).toBe(5);
    for (let answered = 0; answered < forwardsOf(leader).length; answered++) {
      const { commands, requestId } = forwardsOf(leader)[answered] as ForwardProposals;
      leader.say({
        ...placed(undefined, 2, 5),
        requestId,
        count: commands.length,
        firstIndex: 1 + answered,
      } as Message);
      await group.pass(1);
    }
    expect(sent()).toBe(20);
    expect(refused).toEqual([]);
    await group.close();
  });

  it("do not hold up others for long when they are lost on the way", async () => {
    const { group, leader, heartbeat } = await ledByTest({ maxInflightBytes: 10_000 });
    const { node } = group.member(1);
    const lost = outcomeOf(node.propose(new Uint8Array(10_000)));
    await group.pass(2);
    void outcomeOf(node.propose(set("a")));
    for (let passed = 0; passed < 300; passed += 50) {
      heartbeat();
      await group.pass(50);
      if (passed === 100) expect(forwardsOf(leader)).toHaveLength(1);
    }
    expect(forwardsOf(leader)).toHaveLength(2);
    // Somebody may have received it.
    await group.pass(1_000);
    expect(await lost).toMatchObject({ outcome: "unknown" });
    await group.close();
  });

  it("are refused beyond the limit where this node's state machine hangs, though the leader has them all committed", async () => {
    let hangs = false;
    const group = await Group.open({
      options: { maxQueuedProposals: 100 },
      ports: (_id, { stateMachine }) => ({
        stateMachine: {
          apply: (commands) =>
            hangs ? new Promise(() => undefined) : stateMachine.apply(commands),
        },
      }),
    });
    await group.elect(1);
    hangs = true;
    const { node } = group.member(3);
    const outcomes: unknown[] = [];
    for (let turn = 0; turn < 30; turn++) {
      for (let i = 0; i < 10; i++)
        void outcomeOf(node.propose(set("a"))).then((outcome) => outcomes.push(outcome));
      await group.pass(1);
    }
    expect(outcomes).toHaveLength(200);
    expect(outcomes[0]).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
  });
});
