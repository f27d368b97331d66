import { describe, expect, it } from "vitest";
import { Group, outcomeOf, set } from "./group.js";

describe("a leader that is deposed while commands wait in its log", () => {
  it("takes new ones as soon as it follows another; the old hear that they failed when others stand in their place", async () => {
    const group = await Group.open({
      options: { maxQueuedProposals: 10, requestTimeoutMs: 10_000 },
    });
    const old = await group.elect(1);
    group.hub.isolate(1);
    const lost: Promise<unknown>[] = [];
    for (let at = 0; at < 30; at++) {
      lost.push(outcomeOf(old.node.propose(set(`lost ${at}`))));
      await group.pass(1);
    }
    const others = [group.member(2), group.member(3)];
    await group.until(() => others.some(({ isLeader }) => isLeader));
    group.hub.heal();
    await group.until(() => old.node.leaderId > 1 && old.count("truncate") > 0);
    expect(await group.settled(outcomeOf(old.node.propose(set("a"))))).toBeNull();
    const next = group.member(old.node.leaderId);
    for (let at = 0; at < 30; at++) await group.settled(next.node.propose(set(`${at}`)));
    // The first few places were taken by the new leader's first entry and by the command above.
    const outcomes = await group.settled(Promise.all(lost));
    for (const outcome of outcomes.slice(3))
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_LEADERSHIP_LOST", outcome: "failed" });
    await group.close();
  });

  it("tells its callers at once that they failed when the next one has committed elsewhere, though nobody writes any more", async () => {
    const group = await Group.open({ options: { requestTimeoutMs: 10_000 } });
    const old = await group.elect(1);
    group.hub.isolate(1);
    const lost = Array.from({ length: 5 }, (_, at) =>
      outcomeOf(old.node.propose(set(`lost ${at}`))),
    );
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    const outcomes = await group.settled(Promise.all(lost), 300);
    for (const outcome of outcomes)
      expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_LEADERSHIP_LOST", outcome: "failed" });
    await group.close();
  });
});
