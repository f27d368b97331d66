import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import { Group, outcomeOf, set } from "./group.js";

const quiet = { electionTicks: 1_000 };

describe("waitForLeader", () => {
  it("resolves on every replica once one is elected, and at once when it is known", async () => {
    const group = await Group.open();
    const waits = [1, 2, 3].map((id) => group.member(id).node.waitForLeader());
    const leader = await group.elect(2);
    expect(await group.settled(Promise.all(waits))).toEqual([leader.id, leader.id, leader.id]);
    expect(await leader.node.waitForLeader({ timeoutMs: 0 })).toBe(leader.id);
    await group.close();
  });

  it("tells a member that was removed so, as readIndex does, instead of waiting for a leader that will never speak to it", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const removed = group.member(3);
    await group.settled(leader.node.removeMember(3));
    await group.until(() => removed.node.leaderId === 0);
    const told = { code: "OCTOPII_RAFT_NOT_MEMBER", outcome: "failed" };
    const { node } = removed;
    const calls = [
      outcomeOf(node.waitForLeader()),
      outcomeOf(node.readIndex()),
      outcomeOf(node.propose(set("a"))),
    ];
    expect(await group.settled(Promise.all(calls), 20)).toMatchObject([told, told, told]);
    await group.settled(node.close());
    await group.start(3);
    // It learns of it from its log, while the call waits.
    expect(await group.settled(outcomeOf(removed.node.waitForLeader()), 20)).toMatchObject(told);
    await group.close();
  });

  it("tells it also where it was removed among writes, of which it never hears that they were committed", async () => {
    const group = await Group.open({ writeMs: 2 });
    const leader = await group.elect(1);
    const removal = leader.node.removeMember(3);
    const writes: Promise<unknown>[] = [];
    for (let at = 0; at < 20; at++) {
      writes.push(outcomeOf(leader.node.propose(set(`${at}`))));
      await group.pass(1);
    }
    await group.settled(Promise.all([removal, ...writes]));
    const { node } = group.member(3);
    await group.until(() => node.leaderId === 0);
    expect(node.status().lastIndex).toBeGreaterThan(node.status().appliedIndex);
    expect(await group.settled(outcomeOf(node.waitForLeader()), 20)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_MEMBER",
    });
    await group.close();
  });

  it("does not take an old removal for the last word: a member that was added again replays it at its start", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.settled(leader.node.removeMember(3));
    await group.settled(leader.node.addVoter(3));
    await group.write(leader, 3);
    await group.until(
      () => group.member(3).node.status().appliedIndex === leader.node.status().appliedIndex,
    );
    await group.settled(group.member(3).node.close());
    group.hub.isolate(3);
    const { node } = await group.start(3);
    const wait = outcomeOf(node.waitForLeader());
    await group.pass(50);
    group.hub.heal();
    expect(await group.settled(wait)).toEqual(expect.any(Number));
    await group.close();
  });

  it("ends at its deadline where nobody leads", async () => {
    const group = await Group.open({ options: quiet });
    const outcome = await group.settled(
      outcomeOf(group.member(1).node.waitForLeader({ timeoutMs: 55 })),
    );
    expect(outcome).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
      message: expect.stringContaining("lead"),
    });
    await group.close();
  });

  it("ends when its signal is aborted, and when the node is closed, and lets go of the signal", async () => {
    const group = await Group.open({ options: quiet });
    const { node } = group.member(1);
    const abort = new AbortController();
    const aborted = outcomeOf(node.waitForLeader({ signal: abort.signal }));
    await group.pass(2);
    abort.abort("no longer wanted");
    expect(await aborted).toBe("no longer wanted");
    const { signal } = new AbortController();
    const closed = outcomeOf(node.waitForLeader({ signal }));
    await node.close();
    expect(await closed).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "failed" });
    expect([abort.signal, signal].flatMap((one) => getEventListeners(one, "abort"))).toEqual([]);
    await group.close();
  });
});
