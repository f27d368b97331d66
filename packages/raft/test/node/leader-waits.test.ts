import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import { catchError, Group, set } from "./group.ts";

const quiet = { electionTicks: 1_000 };

describe("waitForLeader", () => {
  it("resolves on every node after an election, and immediately if a leader is known", async () => {
    const group = await Group.open();
    const waits = [1, 2, 3].map((id) => group.member(id).node.waitForLeader());
    const leader = await group.elect(2);
    expect(await group.waitFor(Promise.all(waits))).toEqual([leader.id, leader.id, leader.id]);
    expect(await leader.node.waitForLeader({ timeoutMs: 0 })).toBe(leader.id);
    await group.close();
  });

  it("fails with NOT_MEMBER on a removed member, as readIndex and propose do", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const removed = group.member(3);
    await group.waitFor(leader.node.removeMember(3));
    await group.until(() => removed.node.leaderId === 0);
    const notMember = { code: "OCTOPII_RAFT_NOT_MEMBER", outcome: "failed" };
    const { node } = removed;
    const calls = [
      catchError(node.waitForLeader()),
      catchError(node.readIndex()),
      catchError(node.propose(set("a"))),
    ];
    expect(await group.waitFor(Promise.all(calls), 20)).toMatchObject([
      notMember,
      notMember,
      notMember,
    ]);
    await group.waitFor(node.close());
    await group.start(3);
    // The node finds the removal in its log while the call is waiting.
    expect(await group.waitFor(catchError(removed.node.waitForLeader()), 20)).toMatchObject(
      notMember,
    );
    await group.close();
  });

  it("fails with NOT_MEMBER even if later entries remain uncommitted on that node", async () => {
    const group = await Group.open({ writeMs: 2 });
    const leader = await group.elect(1);
    const removal = leader.node.removeMember(3);
    const writes: Promise<unknown>[] = [];
    for (let at = 0; at < 20; at++) {
      writes.push(catchError(leader.node.propose(set(`${at}`))));
      await group.advance(1);
    }
    await group.waitFor(Promise.all([removal, ...writes]));
    const { node } = group.member(3);
    await group.until(() => node.leaderId === 0);
    expect(node.status().lastIndex).toBeGreaterThan(node.status().appliedIndex);
    expect(await group.waitFor(catchError(node.waitForLeader()), 20)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_MEMBER",
    });
    await group.close();
  });

  it("keeps waiting while a member that was added again replays its old removal", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.waitFor(leader.node.removeMember(3));
    await group.waitFor(leader.node.addVoter(3));
    await group.write(leader, 3);
    await group.until(
      () => group.member(3).node.status().appliedIndex === leader.node.status().appliedIndex,
    );
    await group.waitFor(group.member(3).node.close());
    group.hub.isolate(3);
    const { node } = await group.start(3);
    const wait = catchError(node.waitForLeader());
    await group.advance(50);
    group.hub.heal();
    expect(await group.waitFor(wait)).toEqual(expect.any(Number));
    await group.close();
  });

  it("times out when there is no leader", async () => {
    const group = await Group.open({ options: quiet });
    const outcome = await group.waitFor(
      catchError(group.member(1).node.waitForLeader({ timeoutMs: 55 })),
    );
    expect(outcome).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
      message: expect.stringContaining("lead"),
    });
    await group.close();
  });

  it("rejects on abort and on close, and removes its abort listener", async () => {
    const group = await Group.open({ options: quiet });
    const { node } = group.member(1);
    const abort = new AbortController();
    const aborted = catchError(node.waitForLeader({ signal: abort.signal }));
    await group.advance(2);
    abort.abort("no longer wanted");
    expect(await aborted).toBe("no longer wanted");
    const { signal } = new AbortController();
    const closed = catchError(node.waitForLeader({ signal }));
    await node.close();
    expect(await closed).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "failed" });
    expect([abort.signal, signal].flatMap((one) => getEventListeners(one, "abort"))).toEqual([]);
    await group.close();
  });
});
