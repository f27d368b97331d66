import { describe, expect, it } from "vitest";
import { catchError, Group, set } from "./group.ts";

describe("a leader that is deposed with uncommitted proposals", () => {
  it("redirects new proposals to its successor and fails the overwritten ones", async () => {
    const group = await Group.open({
      options: { maxQueuedProposals: 10, requestTimeoutMs: 10_000 },
    });
    const old = await group.elect(1);
    group.hub.isolate(1);
    const lost: Promise<unknown>[] = [];
    for (let at = 0; at < 30; at++) {
      lost.push(catchError(old.node.propose(set(`lost ${at}`))));
      await group.advance(1);
    }
    const others = [group.member(2), group.member(3)];
    await group.until(() => others.some(({ isLeader }) => isLeader));
    group.hub.heal();
    await group.until(() => old.node.leaderId > 1 && old.count("truncate") > 0);
    expect(await group.waitFor(catchError(old.node.propose(set("a"))))).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: old.node.leaderId },
    });
    const next = group.member(old.node.leaderId);
    for (let at = 0; at < 30; at++) await group.waitFor(next.node.propose(set(`${at}`)));
    const outcomes = await group.waitFor(Promise.all(lost));
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_LEADERSHIP_LOST", outcome: "failed" });
    await group.close();
  });

  it("fails them as soon as the new leader commits, without further writes", async () => {
    const group = await Group.open({ options: { requestTimeoutMs: 10_000 } });
    const old = await group.elect(1);
    group.hub.isolate(1);
    const lost = Array.from({ length: 5 }, (_, at) =>
      catchError(old.node.propose(set(`lost ${at}`))),
    );
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    const outcomes = await group.waitFor(Promise.all(lost), 300);
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_LEADERSHIP_LOST", outcome: "failed" });
    await group.close();
  });
});
