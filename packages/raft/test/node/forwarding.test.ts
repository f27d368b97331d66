import { describe, expect, it } from "vitest";
import type { PeerReceiver } from "../../src/index.js";
import { createForwardResponse, getForwards, openWithFakeLeader } from "./fake-leader.js";
import { catchError, FakePeer, Group, set } from "./group.js";

describe("a proposal on a follower", () => {
  it("goes to the leader and returns the result of the follower's state machine", async () => {
    const group = await Group.open({
      dependencies: (id, { stateMachine }) => ({
        stateMachine: {
          apply: async (commands) =>
            (await stateMachine.apply(commands)).map((result) => `${result} by ${id}`),
        },
      }),
    });
    await group.elect(1);
    expect(await group.waitFor(group.member(2).node.propose(set("a", "1")))).toBe("null by 2");
    expect(await group.waitFor(group.member(3).node.propose(set("a", "2")))).toBe("1 by 3");
    expect(await group.waitFor(group.member(1).node.propose(set("a", "3")))).toBe("2 by 1");
    await group.close();
  });

  it("preserves call order and uses one message per turn", async () => {
    const group = await Group.open();
    await group.elect(1);
    const { node, sent } = group.member(2);
    sent.length = 0;
    const results = Promise.all(["1", "2", "3", "4"].map((value) => node.propose(set("a", value))));
    await group.advance(1);
    const forwarded = sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    expect(forwarded).toHaveLength(1);
    expect(await group.waitFor(results)).toEqual([null, "1", "2", "3"]);
    await group.close();
  });

  it("fails with NOT_LEADER when there is no leader", async () => {
    const group = await Group.open();
    const rejected = await group.waitFor(catchError(group.member(1).node.propose(set("a"))));
    expect(rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 0 },
    });
    await group.close();
  });

  it("is never sent if aborted before its turn", async () => {
    const { group, leader } = await openWithFakeLeader();
    const abort = new AbortController();
    const pending = catchError(group.member(1).node.propose(set("a"), { signal: abort.signal }));
    abort.abort("enough");
    await group.advance(5);
    expect(await pending).toBe("enough");
    expect(getForwards(leader)).toEqual([]);
    await group.close();
  });
});

describe("a forwarded proposal that the leader rejects", () => {
  it("fails with the leader's reason, while earlier commands of the batch succeed", async () => {
    const group = new Group({ voters: [1, 2] });
    // Each command counts as its data plus 256 bytes.
    await group.start(1, { maxEntryBytes: 100, maxUncommittedBytes: 800 });
    await group.start(2);
    await group.elect(1);
    const { node } = group.member(2);
    const small = set("a", "1");
    const outcomes = await group.waitFor(
      Promise.all(
        [small, small, set("b", "x".repeat(100)), small].map((command) =>
          catchError(node.propose(command)),
        ),
      ),
    );
    expect(outcomes.slice(0, 2)).toEqual([null, "1"]);
    expect(outcomes.slice(2)).toMatchObject([
      { code: "OCTOPII_RAFT_ENTRY_TOO_LARGE", outcome: "failed" },
      { code: "OCTOPII_RAFT_ENTRY_TOO_LARGE", outcome: "failed" },
    ]);
    const many = await group.waitFor(
      Promise.all([small, small, small, small].map((command) => catchError(node.propose(command)))),
    );
    expect(many.slice(0, 2)).toEqual(["1", "1"]);
    expect(many[3]).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
    await group.close();
  });

  it("fails with TRANSFERRING during a leadership transfer", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.cut(1, 3);
    const transfer = catchError(leader.node.transferLeadership(3));
    await group.advance(2);
    const rejected = await group.waitFor(catchError(group.member(2).node.propose(set("a"))));
    expect(rejected).toMatchObject({ code: "OCTOPII_RAFT_TRANSFERRING", outcome: "failed" });
    await group.waitFor(transfer);
    await group.close();
  });

  it("fails with BUSY when the leader's queue is full", async () => {
    const group = new Group({});
    await group.start(1, { maxQueuedProposals: 10 });
    await group.start(2);
    await group.start(3);
    await group.elect(1);
    const requests = [2, 3].map((id) =>
      Promise.all(
        Array.from({ length: 6 }, (_, at) =>
          catchError(group.member(id).node.propose(set(`${id} ${at}`))),
        ),
      ),
    );
    const [first, second] = await group.waitFor(Promise.all(requests));
    expect(first).toEqual([null, null, null, null, null, null]);
    for (const outcome of second ?? [])
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
    expect(second).toHaveLength(6);
    await group.close();
  });

  it("reports no leader id if the receiver is no longer the leader", async () => {
    const { group, leader } = await openWithFakeLeader();
    const rejected = catchError(group.member(1).node.propose(set("a")));
    await group.advance(2);
    const requestId = getForwards(leader)[0]?.requestId ?? 0;
    const head = {
      type: "ForwardProposalsResponse",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      requestId,
    } as const;
    leader.send({ ...head, count: 0, firstIndex: 0, entryTerm: 0, rejection: "notLeader" });
    await group.advance(2);
    expect(await rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 0 },
    });
    await group.close();
  });
});

describe("a forwarded proposal without a timely response", () => {
  it("fails with LEADERSHIP_LOST after a leader change, though it may be committed", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    leader.sendFilter = ({ type }) => type !== "ForwardProposalsResponse";
    const lost = catchError(group.member(2).node.propose(set("a")));
    await group.advance(10);
    await group.waitFor(catchError(leader.node.transferLeadership(3)));
    expect(await group.waitFor(lost)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    expect(group.member(2).machine.get("a")).toBe("a");
    await group.close();
  });

  it.each([
    [
      "a vote request with a higher term",
      { type: "RequestVote", from: 3, lastLogIndex: 0, lastLogTerm: 0, leadershipTransfer: true },
    ],
    [
      "a heartbeat from the same leader with a higher term",
      { type: "Heartbeat", from: 2, commitIndex: 0, readRound: 0 },
    ],
  ] as const)(
    "fails with LEADERSHIP_LOST one election timeout after %s",
    async (_what, message) => {
      const { group } = await openWithFakeLeader();
      const lost = catchError(group.member(1).node.propose(set("a")));
      await group.advance(2);
      new FakePeer(message.from, group.hub).send({ group: 0, to: 1, term: 6, ...message });
      let isSettled = false;
      void lost.then(() => {
        isSettled = true;
      });
      await group.advance(95);
      expect(isSettled).toBe(false);
      expect(await group.waitFor(lost, 20)).toMatchObject({
        code: "OCTOPII_RAFT_LEADERSHIP_LOST",
        outcome: "unknown",
      });
      await group.close();
    },
  );

  it("times out when the request or the response is lost", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { node } = group.member(2);
    for (const lossy of [leader, group.member(2)]) {
      lossy.sendFilter = ({ type }) =>
        type !== "ForwardProposalsResponse" && type !== "ForwardProposals";
      const lost = await group.waitFor(catchError(node.propose(set("a"), { timeoutMs: 50 })));
      expect(lost).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "unknown" });
      lossy.sendFilter = () => true;
    }
    expect(await group.waitFor(node.propose(set("a", "2")))).toBe("a");
    await group.close();
  });

  it("fails immediately when the leader is unreachable", async () => {
    const receivers: PeerReceiver[] = [];
    const group = new Group({
      dependencies: (_id, { network }) => ({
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
    leader.send({
      type: "Heartbeat",
      group: 0,
      from: 2,
      to: 1,
      term: 5,
      commitIndex: 0,
      readRound: 0,
    });
    await group.advance(2);
    const lost = catchError(node.propose(set("a")));
    await group.advance(2);
    receivers[0]?.unreachable(2);
    expect(await group.waitFor(lost, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    await group.close();
  });

  it("fails with LEADERSHIP_LOST if the response arrives after the entry was applied", async () => {
    const { group, leader } = await openWithFakeLeader();
    const late = catchError(group.member(1).node.propose(set("a")));
    await group.advance(2);
    const [forward] = getForwards(leader);
    const head = { group: 0, from: 2, to: 1, term: 5 } as const;
    const entry = {
      index: 1,
      term: 5,
      kind: "command",
      data: forward?.commands[0] ?? new Uint8Array(),
    } as const;
    leader.send({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    await group.advance(3);
    expect(group.member(1).machine.get("a")).toBe("a");
    const place = {
      requestId: forward?.requestId ?? 0,
      count: 1,
      firstIndex: 1,
      entryTerm: 5,
      rejection: null,
    };
    leader.send({ type: "ForwardProposalsResponse", ...head, ...place });
    expect(await group.waitFor(late, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    await group.close();
  });

  it("fails with LEADERSHIP_LOST and outcome failed if another entry takes its index", async () => {
    const { group, leader } = await openWithFakeLeader();
    const lost = catchError(group.member(1).node.propose(set("a")));
    await group.advance(2);
    const head = { group: 0, from: 2, to: 1, term: 5 } as const;
    const place = {
      requestId: getForwards(leader)[0]?.requestId ?? 0,
      count: 1,
      firstIndex: 1,
      entryTerm: 5,
      rejection: null,
    };
    leader.send({ type: "ForwardProposalsResponse", ...head, ...place });
    await group.advance(2);
    const entry = { index: 1, term: 6, kind: "command", data: set("b") } as const;
    const other = new FakePeer(3, group.hub);
    other.send({
      ...head,
      type: "AppendEntries",
      from: 3,
      term: 6,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.waitFor(lost, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "failed",
    });
    await group.close();
  });
});

describe("a forwarded proposal during a leader change", () => {
  it("fails with NOT_LEADER when it reaches the old leader too late", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = group.member(2);
    follower.sendFilter = ({ type }) => type !== "ForwardProposals";
    const rejected = catchError(follower.node.propose(set("a")));
    await group.advance(2);
    await group.waitFor(leader.node.transferLeadership(3));
    await group.until(() => follower.node.leaderId === 3);
    const late = follower.sent.flatMap(({ messages }) =>
      messages.filter(({ type }) => type === "ForwardProposals"),
    );
    group.hub.connect(2).send(1, late);
    expect(await group.waitFor(rejected, 5)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    await group.close();
  });

  it("succeeds if the old leader responds late and the new leader keeps the entry", async () => {
    const { group, leader } = await openWithFakeLeader();
    const next = new FakePeer(3, group.hub);
    const kept = catchError(group.member(1).node.propose(set("a")));
    await group.advance(2);
    const [forward] = getForwards(leader);
    const head = { group: 0, from: 3, to: 1, term: 6 } as const;
    next.send({ type: "Heartbeat", ...head, commitIndex: 0, readRound: 0 });
    await group.advance(2);
    leader.send(createForwardResponse(forward, 2, 5));
    await group.advance(2);
    const entry = { index: 1, term: 5, kind: "command", data: set("a") } as const;
    next.send({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.waitFor(kept, 5)).toBeNull();
    await group.close();
  });

  it("does not displace a proposal that the new leader placed at the same index", async () => {
    const { group, leader } = await openWithFakeLeader();
    const next = new FakePeer(3, group.hub);
    const { node } = group.member(1);
    const replaced = catchError(node.propose(set("a")));
    await group.advance(2);
    const head = { group: 0, from: 3, to: 1, term: 6 } as const;
    next.send({ type: "Heartbeat", ...head, commitIndex: 0, readRound: 0 });
    await group.advance(2);
    const newer = catchError(node.propose(set("b")));
    await group.advance(2);
    next.send(createForwardResponse(getForwards(next)[0], 3, 6));
    await group.advance(2);
    leader.send(createForwardResponse(getForwards(leader)[0], 2, 5));
    // The outcome is unknown because the new leader's uncommitted entry could still be overwritten
    // by the old one.
    expect(await group.waitFor(replaced, 5)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    const entry = { index: 1, term: 6, kind: "command", data: set("b") } as const;
    next.send({
      type: "AppendEntries",
      ...head,
      prevLogIndex: 0,
      prevLogTerm: 0,
      entries: [entry],
      leaderCommit: 1,
    });
    expect(await group.waitFor(newer, 5)).toBeNull();
    await group.close();
  });
});
