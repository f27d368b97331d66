import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.ts";
import { catchError, FakePeer, Group, set } from "./group.ts";

async function* nothing(): AsyncGenerator<Uint8Array, void, void> {
  yield new Uint8Array(0);
}

describe("messages that have no effect", () => {
  it("reports a drop event for each, including those that the driver drops", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const term = leader.node.status().currentTerm;
    const peer = group.hub.connect(2);
    const report = {
      type: "SnapshotResumeOffset",
      group: 0,
      from: 2,
      to: 1,
      term,
      index: 5,
      prefix: { bytes: 1, crc32: 0 },
    };
    const messages = [
      { ...report, index: -5 },
      { ...report, prefix: null },
      { ...report, to: 3 },
      { ...report, from: 3 },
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
    const leader = group.member(group.member(2).node.leaderId);
    expect(await group.waitFor(catchError(leader.node.propose(set("after"))))).toBe(null);
    // Terms never decrease, so a node that joins later must accept the inflated term.
    await group.start(4);
    await group.waitFor(leader.node.addVoter(4));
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
