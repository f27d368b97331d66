import { describe, expect, it } from "vitest";
import type { Message } from "../../src/index.js";
import type { ForwardProposals } from "../../src/messages.js";
import { createForwardResponse, getForwards, openWithFakeLeader } from "./fake-leader.js";
import { catchError, FakePeer, Group, set } from "./group.js";

describe("the queue of forwarded proposals", () => {
  it("is bounded, and frees capacity when proposals settle", async () => {
    const { group, leader, heartbeat } = await openWithFakeLeader({
      maxQueuedProposals: 10,
      requestTimeoutMs: 50,
    });
    const { node } = group.member(1);
    const requests = Array.from({ length: 10 }, (_, at) => catchError(node.propose(set(`${at}`))));
    expect(await catchError(node.propose(set("one too many")))).toMatchObject({
      code: "OCTOPII_RAFT_BUSY",
      outcome: "failed",
    });
    await group.advance(2);
    expect(getForwards(leader)[0]?.commands).toHaveLength(10);
    expect(await catchError(node.propose(set("still one too many")))).toMatchObject({
      code: "OCTOPII_RAFT_BUSY",
    });
    heartbeat();
    for (const outcome of await group.waitFor(Promise.all(requests)))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    heartbeat();
    const more = Array.from({ length: 10 }, (_, at) => catchError(node.propose(set(`${at}`))));
    await group.advance(2);
    expect(getForwards(leader)).toHaveLength(2);
    expect(await group.waitFor(Promise.all(more))).toHaveLength(10);
    await group.close();
  });

  it("uses new request ids after each restart, so that late responses are ignored", async () => {
    const ids: number[] = [];
    const group = new Group({});
    const leader = new FakePeer(2, group.hub);
    for (let life = 0; life < 3; life++) {
      const member = await group.start(1);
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
      const lost = catchError(member.node.propose(set("a")));
      await group.advance(2);
      ids.push(getForwards(leader).at(-1)?.requestId ?? 0);
      await member.crash();
      expect(await lost).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    }
    expect(new Set(ids).size).toBe(3);
  });

  it("sends up to maxInflightBytes, and the rest as responses arrive", async () => {
    const { group, leader } = await openWithFakeLeader({
      maxInflightBytes: 50_000,
      maxAppendBytes: 20_000,
      maxEntryBytes: 20_000,
    });
    const { node } = group.member(1);
    const rejected: unknown[] = [];
    for (let i = 0; i < 20; i++)
      node.propose(new Uint8Array(10_000)).catch((error: unknown) => rejected.push(error));
    await group.advance(3);
    const sent = (): number =>
      getForwards(leader).reduce((sum, { commands }) => sum + commands.length, 0);
    expect(sent()).toBe(5);
    for (let responded = 0; responded < getForwards(leader).length; responded++) {
      const { commands, requestId } = getForwards(leader)[responded] as ForwardProposals;
      leader.send({
        ...createForwardResponse(undefined, 2, 5),
        requestId,
        count: commands.length,
        firstIndex: 1 + responded,
      } as Message);
      await group.advance(1);
    }
    expect(sent()).toBe(20);
    expect(rejected).toEqual([]);
    await group.close();
  });

  it("frees the capacity of a lost batch after a timeout", async () => {
    const { group, leader, heartbeat } = await openWithFakeLeader({ maxInflightBytes: 10_000 });
    const { node } = group.member(1);
    const lost = catchError(node.propose(new Uint8Array(10_000)));
    await group.advance(2);
    void catchError(node.propose(set("a")));
    for (let passed = 0; passed < 300; passed += 50) {
      heartbeat();
      await group.advance(50);
      if (passed === 100) expect(getForwards(leader)).toHaveLength(1);
    }
    expect(getForwards(leader)).toHaveLength(2);
    // The leader may have received it.
    await group.advance(1_000);
    expect(await lost).toMatchObject({ outcome: "unknown" });
    await group.close();
  });

  it("stays bounded when the local state machine hangs, though the leader commits", async () => {
    let hangs = false;
    const group = await Group.open({
      options: { maxQueuedProposals: 100 },
      dependencies: (_id, { stateMachine }) => ({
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
        void catchError(node.propose(set("a"))).then((outcome) => outcomes.push(outcome));
      await group.advance(1);
    }
    expect(outcomes).toHaveLength(200);
    expect(outcomes[0]).toMatchObject({ code: "OCTOPII_RAFT_BUSY", outcome: "failed" });
  });
});
