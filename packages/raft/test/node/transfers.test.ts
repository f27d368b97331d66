import type { Scheduler } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { catchError, Group, set } from "./group.ts";

describe("transferLeadership (thesis §3.10)", () => {
  it("is not ended by the role event from whose listener it is called", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const { node, events } = group.member(2);
    let call: Promise<unknown> | undefined;
    events.push = (event) => {
      if (event?.type === "role" && event.role === "leader")
        call ??= catchError(node.transferLeadership(3));
      return 0;
    };
    void catchError(leader.node.transferLeadership(2));
    await group.until(() => group.member(3).isLeader);
    await group.advance(10);
    expect(await call).toBeUndefined();
    await group.close();
  });

  it("is not ended by the previous transfer's deadline in the same turn", async () => {
    let afterTick = (): void => undefined;
    const watched = ({ scheduler }: { scheduler: Scheduler }): { scheduler: Scheduler } => ({
      scheduler: {
        nextTurn: (callback) => scheduler.nextTurn(callback),
        setTimer: (delayMs, callback) =>
          scheduler.setTimer(delayMs, () => void [callback(), afterTick()]),
      },
    });
    const group = await Group.open({
      dependencies: (id, dependencies) => (id === 1 ? watched(dependencies) : {}),
    });
    const leader = await group.elect(1);
    leader.sendFilter = ({ to, type }) => to !== 2 || type !== "AppendEntries";
    await group.write(leader, 1);
    void catchError(leader.node.transferLeadership(2));
    let ticks = 0;
    let second: Promise<unknown> | undefined;
    afterTick = () => {
      if (++ticks !== 10) return;
      leader.sendFilter = () => true;
      second = catchError(leader.node.transferLeadership(2));
    };
    await group.advance(200);
    expect([group.member(2).isLeader, await second]).toEqual([true, undefined]);
    await group.close();
  });

  it("resolves when the target is the leader", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.waitFor(leader.node.transferLeadership(3), 20);
    expect(leader.node.leaderId).toBe(3);
    expect(leader.node.status().role).toBe("follower");
    await group.until(() => group.member(3).isLeader);
    await group.close();
  });

  it("resends a TimeoutNow that is lost or arrives before the target is a voter", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    let lost = 0;
    leader.sendFilter = ({ type }) => type !== "TimeoutNow" || ++lost > 1;
    await group.waitFor(leader.node.transferLeadership(3));
    expect(leader.node.leaderId).toBe(3);
    await group.start(4);
    await group.waitFor(group.member(3).node.addVoter(4));
    await group.waitFor(group.member(3).node.transferLeadership(4));
    expect(group.member(3).node.leaderId).toBe(4);
    await group.close();
  });

  it("brings the target up to date first", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.cut(1, 3);
    await group.write(leader, 50);
    expect(group.member(3).node.status().lastIndex).toBe(1);
    group.hub.heal();
    await group.waitFor(leader.node.transferLeadership(3));
    expect(group.member(3).node.status().lastIndex).toBeGreaterThan(50);
    expect(leader.node.leaderId).toBe(3);
    await group.close();
  });

  it("fails after an election timeout, and the leader accepts proposals again", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.isolate(3);
    // The target lacks an entry, so the leader does not send TimeoutNow.
    await group.waitFor(leader.node.propose(set("a", "0")));
    const before = group.time.clock.now();
    const failed = catchError(leader.node.transferLeadership(3));
    await group.advance(5);
    expect(await group.waitFor(catchError(leader.node.propose(set("a"))))).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      message: expect.stringMatching(/transfer is in progress/),
    });
    expect(await group.waitFor(failed)).toMatchObject({
      code: "OCTOPII_RAFT_TRANSFER_FAILED",
      outcome: "failed",
    });
    expect(group.time.clock.now() - before).toBeLessThanOrEqual(110);
    expect(await group.waitFor(leader.node.propose(set("a")))).toBe("0");
    await group.close();
  });

  it("has an unknown outcome on timeout once TimeoutNow has been sent", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    leader.sendFilter = ({ type }) => type !== "TimeoutNow";
    const late = await group.waitFor(catchError(leader.node.transferLeadership(3)));
    expect(late).toMatchObject({ code: "OCTOPII_RAFT_TRANSFER_FAILED", outcome: "unknown" });
    const timeoutNow = leader.sent
      .flatMap(({ messages }) => messages.filter(({ type }) => type === "TimeoutNow"))
      .slice(0, 1);
    group.hub.connect(1).send(3, timeoutNow);
    await group.until(() => group.member(3).isLeader, 20);
    await group.close();
  });

  it("fails immediately for a learner, a non-member or the leader itself", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.waitFor(leader.node.addLearner(4));
    for (const target of [4, 77, 1]) {
      const failed = await group.waitFor(catchError(leader.node.transferLeadership(target)), 3);
      expect(failed).toMatchObject({ code: "OCTOPII_RAFT_TRANSFER_FAILED", outcome: "failed" });
    }
    await group.close();
  });

  it("fails with the winner's id when another node is elected", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.cut(1, 2);
    const failed = catchError(leader.node.transferLeadership(2));
    await group.advance(5);
    for (const id of [2, 3]) group.member(id).node.forgetLeader();
    group.member(3).node.campaign();
    expect(await group.waitFor(failed)).toMatchObject({
      code: "OCTOPII_RAFT_TRANSFER_FAILED",
      message: expect.stringContaining("node 3 was elected"),
    });
    await group.close();
  });

  it.each([0, 3])(
    "fails when a transfer to another target is requested %d ms later",
    async (ms) => {
      const group = await Group.open();
      const leader = await group.elect(1);
      group.hub.cut(1, 2);
      const replaced = catchError(leader.node.transferLeadership(2));
      await group.advance(ms);
      const second = leader.node.transferLeadership(3);
      expect(await group.waitFor(replaced, 3)).toMatchObject({
        code: "OCTOPII_RAFT_TRANSFER_FAILED",
      });
      await group.waitFor(second);
      expect(leader.node.leaderId).toBe(3);
      await group.close();
    },
  );

  it("fails both transfers of one turn when the second target is invalid", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const both = Promise.all(
      [2, 77].map((target) => catchError(leader.node.transferLeadership(target))),
    );
    for (const outcome of await group.waitFor(both, 3))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TRANSFER_FAILED" });
    expect(leader.isLeader).toBe(true);
    await group.close();
  });

  it("resolves all concurrent calls for the same target", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.waitFor(
      Promise.all([leader.node.transferLeadership(2), leader.node.transferLeadership(2)]),
    );
    expect(leader.node.leaderId).toBe(2);
    await group.close();
  });

  it("fails when the target is removed, and the leader accepts proposals again", async () => {
    const group = await Group.open({ options: { electionTicks: 1_000 }, writeMs: 5 });
    const leader = await group.elect(1);
    group.hub.cut(1, 3);
    const removed = leader.node.removeMember(3);
    await group.advance(2);
    const failed = catchError(leader.node.transferLeadership(3));
    await group.waitFor(removed);
    expect(await group.waitFor(failed, 3)).toMatchObject({
      code: "OCTOPII_RAFT_TRANSFER_FAILED",
      outcome: "failed",
    });
    expect(await group.waitFor(leader.node.propose(set("a")))).toBeNull();
    await group.close();
  });

  it("has an unknown outcome when the leader loses its quorum and steps down", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    group.hub.isolate(1);
    await group.advance(150);
    const startedAt = group.time.clock.now();
    const lost = catchError(leader.node.transferLeadership(2));
    expect(await group.waitFor(lost, 1_000)).toMatchObject({
      code: "OCTOPII_RAFT_TRANSFER_FAILED",
      message: expect.stringContaining("the leader stepped down"),
      outcome: "unknown",
    });
    // Two election timeouts of 100 ms: one until the leader steps down, and one after that.
    expect(group.time.clock.now() - startedAt).toBeLessThanOrEqual(230);
    await group.close();
  });

  it("fails with NOT_LEADER on a follower", async () => {
    const group = await Group.open();
    await group.elect(1);
    const rejected = await catchError(group.member(2).node.transferLeadership(3));
    expect(rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 1 },
    });
    await group.close();
  });
});

describe("forgetLeader", () => {
  it("lets followers elect a new leader without waiting for the election timeout", async () => {
    const group = await Group.open();
    await group.elect(1);
    group.hub.isolate(1);
    for (const id of [2, 3]) group.member(id).node.forgetLeader();
    await group.advance(2);
    expect(group.member(2).node.leaderId).toBe(0);
    group.member(3).node.campaign();
    await group.until(() => group.member(3).isLeader, 20);
    await group.close();
  });

  it("does nothing on a leader, or when lease reads are enabled", async () => {
    const group = await Group.open({ options: { leaseReads: true } });
    const leader = await group.elect(1);
    leader.node.forgetLeader();
    group.member(2).node.forgetLeader();
    await group.advance(2);
    expect(leader.isLeader).toBe(true);
    expect(group.member(2).node.leaderId).toBe(1);
    await group.close();
  });
});
