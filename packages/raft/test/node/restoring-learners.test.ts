import { describe, expect, it } from "vitest";
import { type ChangePorts, Group, outcomeOf, set } from "./group.js";

/** Each batch takes so long to apply. */
const slow =
  (milliseconds: number): ChangePorts =>
  ({ stateMachine, scheduler }) => ({
    stateMachine: {
      apply: (commands) =>
        new Promise(
          (resolve) =>
            void scheduler.setTimer(milliseconds, () => resolve(stateMachine.apply(commands))),
        ),
    },
  });

/** A lone founder adds a voter, whose state machine does `first` before it restores its snapshot. */
async function grow(first: (group: Group) => Promise<void>) {
  const group = await Group.open({
    voters: [1],
    options: { trailingEntries: 0, stallTimeouts: 5 },
  });
  const { node } = await group.elect();
  await group.settled(node.propose(set("a")));
  await group.settled(node.snapshot());
  const newcomer = await group.start(2, {}, ({ stateMachine }) => ({
    stateMachine: {
      apply: (commands) => stateMachine.apply(commands),
      restore: (chunks) => first(group).then(() => stateMachine.restore?.(chunks)),
    },
  }));
  return { group, node, newcomer, outcome: await group.settled(outcomeOf(node.addVoter(2))) };
}

describe("a newcomer that is sent a snapshot", () => {
  it("gets its vote when it has restored it", async () => {
    const { newcomer, outcome } = await grow(
      ({ time }) => new Promise((resolve) => void time.scheduler.setTimer(300, resolve)),
    );
    expect(outcome).toMatchObject({ voters: [1, 2] });
    expect(newcomer.machine.get("a")).toBe("a");
  });

  it("stays a learner if it fails at that, and the group goes on", async () => {
    const { group, node, outcome } = await grow(
      ({ time }) =>
        new Promise(
          (_, reject) => void time.scheduler.setTimer(50, () => reject(new Error("No memory."))),
        ),
    );
    expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT", outcome: "failed" });
    await group.settled(node.propose(set("b")));
  });

  it("stays one if it hangs, and says so", async () => {
    const { newcomer, outcome } = await grow(() => new Promise(() => undefined));
    expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
    expect(newcomer.events).toContainEqual({ type: "stalled", part: "stateMachine", term: 1 });
  });
});

describe("a newcomer that is sent the log", () => {
  it("gets no vote while it does not apply it, however much it stores", async () => {
    const group = await Group.open({ voters: [1] });
    const leader = await group.elect();
    await group.write(leader, 1);
    await group.start(2, {}, () => ({
      stateMachine: { apply: () => new Promise(() => undefined) },
    }));
    const added = outcomeOf(leader.node.addVoter(2));
    for (let time = 0; time < 12; time++) await group.write(leader, 1).then(() => group.pass(100));
    expect(await group.settled(added, 1)).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
  });

  it("takes nobody's place if it has died since it caught up", async () => {
    const group = await Group.open();
    const { node } = await group.elect();
    await group.start(4);
    await group.settled(node.addLearner(4));
    await group.pass(50);
    await group.member(4).crash();
    await group.pass(20);
    await expect(group.settled(node.replaceMember(3, 4))).rejects.toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
    });
  });

  it.each([3, 4])(
    "is waited for while it works, at what came meanwhile too, whether it once voted or not: node %d",
    async (id) => {
      const group = await Group.open({ options: { maxApplyBytes: 1, requestTimeoutMs: 200 } });
      const leader = await group.elect();
      await group.member(3).crash();
      await group.write(leader, 40);
      await group.settled(leader.node.removeMember(3));
      const { machine } = await group.start(id, {}, slow(10));
      const added = leader.node.addVoter(id);
      await group.pass(50);
      await group.write(leader, 30, "later");
      await group.settled(added);
      expect(machine.get("later 29")).toBe("later 29");
    },
  );

  it("has to apply it anew after a restart", async () => {
    const group = await Group.open();
    const leader = await group.elect();
    await group.start(4);
    await group.settled(leader.node.addLearner(4));
    await group.write(leader, 20);
    await group.pass(30);
    await group.member(4).crash();
    await group.pass(20);
    const added = leader.node.addVoter(4);
    const { machine } = await group.start(4, {}, slow(200));
    await group.settled(added);
    expect(machine.get("key 19")).toBe("key 19");
  });

  it("need not be quicker than the leader's own state machine", async () => {
    const group = await Group.open({
      options: { catchUpRounds: 1 },
      ports: (_id, ports) => slow(250)(ports),
    });
    const { node } = await group.elect();
    await group.start(4);
    await group.settled(node.addLearner(4));
    void outcomeOf(node.propose(set("a")));
    await group.pass(300);
    void outcomeOf(node.propose(set("b")));
    await group.pass(10);
    expect(await group.settled(node.addVoter(4))).toMatchObject({ voters: [1, 2, 3, 4] });
  });

  it("takes the place of one voter, not of two", async () => {
    const group = await Group.open();
    const { node } = await group.elect();
    await group.start(4);
    const outcomes = await group.settled(
      Promise.all([3, 2].map((id) => outcomeOf(node.replaceMember(id, 4)))),
    );
    expect(outcomes).toMatchObject([
      { voters: [1, 2, 4] },
      { details: { rejection: "alreadyVoter" } },
    ]);
  });

  it("is given up if it crashes at the same place again and again", async () => {
    const group = await Group.open({
      options: { maxApplyBytes: 1, catchUpRounds: 2, requestTimeoutMs: 200 },
    });
    const leader = await group.elect();
    await group.write(leader, 30);
    const added = outcomeOf(leader.node.addVoter(4));
    for (let time = 0; time < 8; time++) {
      const newcomer = await group.start(4, {}, slow(10));
      await group.pass(100);
      await newcomer.crash();
    }
    expect(await group.settled(added, 1)).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
  });
});
