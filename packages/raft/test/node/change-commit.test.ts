import { describe, expect, it } from "vitest";
import { openLeadingNode } from "./leader-fixture.ts";

describe("a membership change", () => {
  // Node 2 is shut down after its removal. If node 1 then restarted without knowing that the
  // removal is committed, it would wait indefinitely for the vote of node 2. If changes took effect
  // when appended (Raft §6), the log alone would be enough.
  it("takes effect only when its commit index is on stable storage", async () => {
    const { node, storage, advance, acknowledge } = await openLeadingNode();
    const removed = node.removeMember(2);
    await advance(2);
    storage.held = [];
    acknowledge(2);
    await advance(2);
    expect(node.status()).toMatchObject({
      commitIndex: 2,
      appliedIndex: 1,
      configuration: { voters: [1, 2] },
    });
    storage.release();
    await advance(4);
    expect((await removed).voters).toEqual([1]);
    expect(storage.hardState?.commitIndex).toBeGreaterThanOrEqual(2);
    await node.close();
  });

  // The operator shuts down the removed node when the call resolves. The leader may fail at that
  // moment, while it is the only node that knows of the commit.
  it("resolves only when a quorum of voters knows that it is committed", async () => {
    const { node, advance, acknowledge, respondToProbe } = await openLeadingNode();
    let configuration: unknown = null;
    const removed = node.removeMember(1).then((result) => {
      configuration = result;
    });
    await respondToProbe();
    await advance(2);
    acknowledge(2);
    await advance(2);
    expect(node.status()).toMatchObject({ role: "leader", configuration: { voters: [2] } });
    expect(configuration).toBeNull();
    acknowledge(3);
    await advance(2);
    await removed;
    expect(configuration).toMatchObject({ voters: [2] });
    expect(node.status().role).toBe("follower");
    await node.close();
  });

  it("has an unknown outcome if leadership is lost before that", async () => {
    const { node, advance, receive, acknowledge, respondToProbe } = await openLeadingNode();
    const removed = node.removeMember(1).catch((error: unknown) => error);
    await respondToProbe();
    await advance(2);
    acknowledge(2);
    await advance(2);
    receive({ type: "Heartbeat", group: 0, from: 2, to: 1, term: 2, commitIndex: 2, readRound: 0 });
    await advance(2);
    expect(await removed).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    await node.close();
  });

  it("fails on a follower even if its possibly stale view already has the voter", async () => {
    const { node, advance, receive } = await openLeadingNode();
    receive({ type: "Heartbeat", group: 0, from: 2, to: 1, term: 2, commitIndex: 0, readRound: 0 });
    await advance(2);
    const rejected = node.addVoter(2).catch((error: unknown) => error);
    await advance(2);
    expect(await rejected).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      details: { leaderId: 2 },
    });
    await node.close();
  });

  it("carries the new context of an existing voter", async () => {
    const { node, storage, advance, acknowledge, respondToProbe } = await openLeadingNode();
    const done = node.addVoter(2, { context: new TextEncoder().encode("elsewhere:1") });
    await respondToProbe();
    await advance(2);
    acknowledge(2);
    await advance(2);
    expect((await done).voters).toEqual([1, 2]);
    expect(new TextDecoder().decode(storage.entries[1]?.data)).toContain("elsewhere:1");
    await node.close();
  });
});

describe("a call's deadline", () => {
  it("covers all steps of a change", async () => {
    const { node, advance, acknowledge, respondToProbe } = await openLeadingNode();
    const failed = node.addVoter(3, { timeoutMs: 100 }).catch((error: unknown) => error);
    await respondToProbe();
    await advance(88);
    acknowledge(2);
    await advance(2);
    expect(node.status().configuration.learners).toEqual([3]);
    let isSettled = false;
    void failed.then(() => {
      isSettled = true;
    });
    await advance(20);
    expect(isSettled).toBe(true);
    expect(await failed).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    await node.close();
  });

  it("ends the wait for a snapshot in progress", async () => {
    let end = (): void => undefined;
    const { node, advance } = await openLeadingNode(async function* () {
      await new Promise<void>((resolve) => {
        end = resolve;
      });
      yield new Uint8Array(1);
    });
    let outcome: unknown = null;
    node.snapshot({ timeoutMs: 50 }).catch((error: unknown) => {
      outcome = error;
    });
    await advance(70);
    expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "unknown" });
    end();
    await node.close();
  });
});
