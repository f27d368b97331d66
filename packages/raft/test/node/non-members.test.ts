import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.js";
import { catchError, FakePeer, Group, set } from "./group.js";

async function* nothing(): AsyncGenerator<Uint8Array, void, void> {
  yield new Uint8Array(0);
}

describe("forwarded proposals", () => {
  it("drops and counts those from a non-member", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { lastIndex, currentTerm: term } = leader.node.status();
    const nonMember = new FakePeer(99, group.hub);
    const before = leader.count("drop");
    nonMember.send({
      type: "ForwardProposals",
      group: 0,
      from: 99,
      to: 1,
      term,
      requestId: 5,
      commands: [set("evil")],
    });
    await group.advance(100);
    expect([leader.node.status().lastIndex, leader.machine.get("evil") ?? null]).toEqual([
      lastIndex,
      null,
    ]);
    expect(nonMember.getReceived("ForwardProposalsResponse")).toEqual([]);
    expect(leader.count("drop") - before).toBe(1);
    await group.close();
  });

  it("rejects and counts those from a member that is unaware of its removal", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const removed = group.member(3);
    for (const id of [1, 2]) group.member(id).sendFilter = ({ to }) => to !== 3;
    await group.waitFor(leader.node.removeMember(3));
    leader.sendFilter = () => true;
    const before = leader.count("drop");
    const outcome = catchError(removed.node.propose(set("late")));
    expect(await group.waitFor(outcome, 5)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_MEMBER",
      outcome: "failed",
      details: { leaderId: 1 },
    });
    expect(leader.count("drop") - before).toBe(1);
    await group.advance(100);
    expect(leader.machine.get("late") ?? null).toBeNull();
    await group.close();
  });

  it("ignores a duplicate of a rejected request after the member is added again", async () => {
    const group = new Group({});
    const peer = new FakePeer(3, group.hub);
    for (const id of [1, 2]) await group.start(id);
    const { node, machine } = await group.elect(1);
    await group.waitFor(node.removeMember(3));
    const term = node.status().currentTerm;
    const forward: Message = {
      type: "ForwardProposals",
      group: 0,
      from: 3,
      to: 1,
      term,
      requestId: 5,
      commands: [set("late")],
    };
    peer.send(forward);
    await group.advance(5);
    expect(peer.getReceived("ForwardProposalsResponse")).toMatchObject([
      { count: 0, rejection: "notMember" },
    ]);
    await group.waitFor(node.addLearner(3));
    peer.send(forward);
    await group.advance(20);
    expect(peer.getReceived("ForwardProposalsResponse")).toHaveLength(1);
    expect(machine.get("late") ?? null).toBeNull();
    peer.send({ ...forward, requestId: 6 });
    await group.advance(20);
    expect(machine.get("late")).toBe("late");
    await group.close();
  });

  it("rejects an oversized command without affecting other members", async () => {
    const group = new Group({});
    await group.start(1, { maxEntryBytes: 64 });
    await group.start(2, { maxEntryBytes: 1_024 });
    await group.start(3, { maxEntryBytes: 64 });
    await group.elect(1);
    const large = catchError(group.member(2).node.propose(set("large", "x".repeat(500))));
    const small = catchError(group.member(3).node.propose(set("small")));
    expect(await group.waitFor(small)).not.toBeInstanceOf(Error);
    expect(await group.waitFor(large)).toMatchObject({
      code: "OCTOPII_RAFT_ENTRY_TOO_LARGE",
      outcome: "failed",
    });
    await group.close();
  });
});

describe("messages that have no effect", () => {
  it("reports a drop event for each, including those that the driver drops", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const term = leader.node.status().currentTerm;
    const peer = group.hub.connect(2);
    const forward = {
      type: "ForwardProposals",
      group: 0,
      from: 2,
      to: 1,
      term,
      requestId: 5,
      commands: [set("x")],
    };
    const messages = [
      { ...forward, requestId: -5 },
      { ...forward, commands: [] },
      { ...forward, to: 3 },
      { ...forward, term: term + 7 },
      {
        type: "ForwardProposalsResponse",
        group: 0,
        from: 2,
        to: 1,
        term,
        requestId: 5,
        count: -1,
        firstIndex: 0,
        entryTerm: 0,
        rejection: null,
      },
      { type: "InstallSnapshot", group: 0, from: 2, to: 1, term, snapshot: null },
    ] as unknown as Message[];
    const before = leader.count("drop");
    for (const message of messages) peer.send(1, [message]);
    await group.advance(20);
    expect(leader.count("drop") - before).toBe(messages.length);
    await group.close();
  });

  it("counts messages dropped from a full inbox", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const term = leader.node.status().currentTerm;
    const heartbeat: Message = {
      type: "HeartbeatResponse",
      group: 0,
      from: 2,
      to: 1,
      term,
      readRound: 2 ** 40,
    };
    group.hub.connect(2).send(
      1,
      Array.from({ length: 16_384 + 92 }, () => heartbeat),
    );
    await group.advance(5);
    expect(leader.count("drop")).toBeGreaterThanOrEqual(92);
    await group.close();
  });

  it("rejects a snapshot transfer with an invalid message", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { currentTerm: term } = leader.node.status();
    const snapshot = { index: 1e9, term: "x", configuration: null };
    const message = {
      type: "TimeoutNow",
      group: 0,
      from: 2,
      to: 1,
      term,
      snapshot,
    } as unknown as Message & { type: "InstallSnapshot" };
    const sent = group.hub
      .connect(2)
      .sendSnapshot(1, message, nothing(), new AbortController().signal);
    expect(await group.waitFor(catchError(sent))).toBeInstanceOf(Error);
    await group.close();
  });
});

describe("a non-member", () => {
  it.each(["TimeoutNow", "ReadIndex", "ReadIndexResponse"] as const)(
    "cannot depose a leader with a higher term in a %s",
    async (type) => {
      const group = await Group.open();
      const leader = await group.elect(1);
      const { currentTerm } = leader.node.status();
      const more = { requestId: 1, lease: false, index: 1 };
      new FakePeer(99, group.hub).send({
        type,
        group: 0,
        from: 99,
        to: 1,
        term: currentTerm + 5,
        ...more,
      } as unknown as Message);
      await group.advance(5);
      expect(leader.node.status()).toMatchObject({ role: "leader", currentTerm });
      await group.close();
    },
  );
});

describe("terms forged by a non-member", () => {
  it("keeps the group working after many large term jumps", async () => {
    const group = await Group.open();
    await group.write(await group.elect(1), 5);
    const nonMember = new FakePeer(77, group.hub);
    for (const [to, leaps] of [
      [2, 2],
      [3, 40],
    ] as const) {
      for (const length of [2 ** 32, 2 ** 19]) {
        for (let leap = 1; leap <= leaps; leap++) {
          nonMember.send({
            type: "Heartbeat",
            group: 0,
            from: 77,
            to,
            term: leap * length,
            commitIndex: 0,
            readRound: 0,
          });
        }
      }
    }
    await group.advance(20);
    for (const id of [1, 2, 3]) await group.member(id).crash();
    for (const id of [1, 2, 3]) await group.start(id);
    await group.until(() => [1, 2, 3].some((id) => group.member(id).isLeader));
    await group.until(
      () => new Set([1, 2, 3].map((id) => group.member(id).node.leaderId)).size === 1,
    );
    expect(await group.waitFor(catchError(group.member(2).node.propose(set("after"))))).toBe(null);
    // Terms never decrease, so a node that joins later must accept the inflated term.
    const leader = [1, 2, 3].map((id) => group.member(id)).find(({ isLeader }) => isLeader);
    await group.start(4);
    await group.waitFor(
      leader?.node.addVoter(4) ?? Promise.reject(new Error("there is no leader")),
    );
    await group.close();
  });
});

it("ignores a member's term that is too high to leave room for further elections", async () => {
  const group = new Group({});
  const liar = new FakePeer(3, group.hub);
  for (const id of [1, 2]) await group.start(id);
  const { node } = await group.elect(1);
  const { currentTerm } = node.status();
  liar.send({
    type: "Heartbeat",
    group: 0,
    from: 3,
    to: 2,
    term: 2 ** 52,
    commitIndex: 0,
    readRound: 0,
  });
  await group.advance(5);
  expect(group.member(2).node.status().currentTerm).toBe(currentTerm);
  expect(await group.waitFor(catchError(node.propose(set("after"))))).toBe(null);
  await group.close();
});
