import { describe, expect, it } from "vitest";
import { catchError, Group, type OverrideDependencies, set } from "./group.ts";

/** Delays each apply batch by `milliseconds`. */
const slow =
  (milliseconds: number): OverrideDependencies =>
  ({ stateMachine, scheduler }) => ({
    stateMachine: {
      apply: (commands) =>
        new Promise(
          (resolve) =>
            void scheduler.setTimer(milliseconds, () => resolve(stateMachine.apply(commands))),
        ),
    },
  });

/**
 * Adds a voter to a single-node group. Its state machine awaits `first` before restoring the
 * snapshot.
 */
async function grow(first: (group: Group) => Promise<void>) {
  const group = await Group.open({
    voters: [1],
    options: { trailingEntries: 0, stallTimeouts: 5 },
  });
  const { node } = await group.elect();
  await group.waitFor(node.propose(set("a")));
  await group.waitFor(node.snapshot());
  const joiner = await group.start(2, {}, ({ stateMachine }) => ({
    stateMachine: {
      apply: (commands) => stateMachine.apply(commands),
      restore: (chunks) => first(group).then(() => stateMachine.restore?.(chunks)),
    },
  }));
  return { group, node, joiner, outcome: await group.waitFor(catchError(node.addVoter(2))) };
}

describe("a joining node that receives a snapshot", () => {
  it("becomes a voter after restoring it", async () => {
    const { joiner, outcome } = await grow(
      ({ time }) => new Promise((resolve) => void time.scheduler.setTimer(300, resolve)),
    );
    expect(outcome).toMatchObject({ voters: [1, 2] });
    expect(joiner.machine.get("a")).toBe("a");
  });

  it("stays a learner if the restore fails, and the group keeps working", async () => {
    const { group, node, outcome } = await grow(
      ({ time }) =>
        new Promise(
          (_, reject) => void time.scheduler.setTimer(50, () => reject(new Error("No memory."))),
        ),
    );
    expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "failed" });
    await group.waitFor(node.propose(set("b")));
  });

  it("stays a learner and reports a stall if the restore hangs", async () => {
    const { joiner, outcome } = await grow(() => new Promise(() => undefined));
    expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    expect(joiner.events).toContainEqual({ type: "stalled", part: "stateMachine", term: 1 });
  });
});

describe("a joining node that receives the log", () => {
  it("stays a learner while it stores entries without applying them", async () => {
    const group = await Group.open({ voters: [1] });
    const leader = await group.elect();
    await group.write(leader, 1);
    await group.start(2, {}, () => ({
      stateMachine: { apply: () => new Promise(() => undefined) },
    }));
    const added = catchError(leader.node.addVoter(2));
    for (let time = 0; time < 12; time++)
      await group.write(leader, 1).then(() => group.advance(100));
    expect(await group.waitFor(added, 1)).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
  });

  it("does not replace a voter if it crashed after catching up", async () => {
    const group = await Group.open();
    const { node } = await group.elect();
    await group.start(4);
    await group.waitFor(node.addLearner(4));
    await group.advance(50);
    await group.member(4).crash();
    await group.advance(20);
    await expect(group.waitFor(node.replaceMember(3, 4))).rejects.toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
    });
  });

  it.each([3, 4])(
    "is awaited while it applies old and new entries, former voter or not: node %d",
    async (id) => {
      const group = await Group.open({ options: { maxApplyBytes: 1, requestTimeoutMs: 200 } });
      const leader = await group.elect();
      await group.member(3).crash();
      await group.write(leader, 40);
      await group.waitFor(leader.node.removeMember(3));
      const { machine } = await group.start(id, {}, slow(10));
      const added = leader.node.addVoter(id);
      await group.advance(50);
      await group.write(leader, 30, "later");
      await group.waitFor(added);
      expect(machine.get("later 29")).toBe("later 29");
    },
  );

  it("must apply the log again after a restart", async () => {
    const group = await Group.open();
    const leader = await group.elect();
    await group.start(4);
    await group.waitFor(leader.node.addLearner(4));
    await group.write(leader, 20);
    await group.advance(30);
    await group.member(4).crash();
    await group.advance(20);
    const added = leader.node.addVoter(4);
    const { machine } = await group.start(4, {}, slow(200));
    await group.waitFor(added);
    expect(machine.get("key 19")).toBe("key 19");
  });

  it("need not be faster than the leader's state machine", async () => {
    const group = await Group.open({
      options: { catchUpRounds: 1 },
      dependencies: (_id, dependencies) => slow(250)(dependencies),
    });
    const { node } = await group.elect();
    await group.start(4);
    await group.waitFor(node.addLearner(4));
    void catchError(node.propose(set("a")));
    await group.advance(300);
    void catchError(node.propose(set("b")));
    await group.advance(10);
    expect(await group.waitFor(node.addVoter(4))).toMatchObject({ voters: [1, 2, 3, 4] });
  });

  it("replaces one voter, not two", async () => {
    const group = await Group.open();
    const { node } = await group.elect();
    await group.start(4);
    const outcomes = await group.waitFor(
      Promise.all([3, 2].map((id) => catchError(node.replaceMember(id, 4)))),
    );
    expect(outcomes).toMatchObject([
      { voters: [1, 2, 4] },
      { details: { rejection: "alreadyVoter" } },
    ]);
  });

  it("times out if it keeps crashing at the same point", async () => {
    const group = await Group.open({
      options: { maxApplyBytes: 1, catchUpRounds: 2, requestTimeoutMs: 200 },
    });
    const leader = await group.elect();
    await group.write(leader, 30);
    const added = catchError(leader.node.addVoter(4));
    for (let time = 0; time < 8; time++) {
      const joiner = await group.start(4, {}, slow(10));
      await group.advance(100);
      await joiner.crash();
    }
    expect(await group.waitFor(added, 1)).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
  });
});
