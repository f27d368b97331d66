import { describe, expect, it } from "vitest";
import type { Entry } from "../../src/index.js";
import { Group, type Member, outcomeOf, set } from "./group.js";

describe("a new member", () => {
  it("that starts empty learns the group, and all of its state, from the log: its first entry holds the founders", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 20);
    const newcomer = await group.start(4);
    await group.pass(300);
    expect(newcomer.node.status()).toMatchObject({
      currentTerm: 0,
      lastIndex: 0,
      configuration: { voters: [] },
    });
    await group.settled(leader.node.addLearner(4));
    await group.until(() => newcomer.machine.get("key 19") === "key 19");
    expect(newcomer.node.status().configuration).toMatchObject({
      voters: [1, 2, 3],
      learners: [4],
    });
    expect(newcomer.node.leaderId).toBe(1);
    await group.close();
  });

  it("gets a vote when it has caught up", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 20);
    await group.start(4);
    const configuration = await group.settled(leader.node.addVoter(4));
    expect(configuration).toMatchObject({ voters: [1, 2, 3, 4], learners: [] });
    expect(group.member(4).node.status().lastIndex).toBeGreaterThanOrEqual(22);
    // Its vote counts: of four voters two are gone, and three are needed.
    group.hub.isolate(3);
    await group.write(leader, 1);
    group.hub.isolate(2);
    expect(
      await group.settled(outcomeOf(leader.node.propose(set("a"), { timeoutMs: 100 }))),
    ).toMatchObject({ outcome: "unknown" });
    await group.close();
  });

  it("is not given one while its rounds take too long, and stays a learner", async () => {
    const group = await Group.open({ options: { catchUpRounds: 2 } });
    const leader = await group.elect(1);
    const newcomer = await group.start(4);
    const append = newcomer.log.append.bind(newcomer.log);
    newcomer.log.append = (...args) =>
      new Promise(
        (resolve) => void group.time.scheduler.setTimer(150, () => resolve(append(...args))),
      );
    const failed = outcomeOf(leader.node.addVoter(4));
    let isOver = false;
    void failed.then(() => {
      isOver = true;
    });
    for (let at = 0; at < 100 && !isOver; at++) {
      await group.settled(leader.node.propose(set(`${at}`)));
      await group.pass(5);
    }
    expect(await failed).toMatchObject({ code: "OCTOPII_RAFT_CATCH_UP_FAILED", outcome: "failed" });
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    newcomer.log.append = append;
    expect((await group.settled(leader.node.addVoter(4))).voters).toEqual([1, 2, 3, 4]);
    await group.close();
  });

  it("keeps a vote that it is being given, whoever adds it once more meanwhile", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    // Nobody has started it: were its vote taken, it could not catch up to get it back.
    const promoted = leader.node.changeMembership(
      { transition: "auto", changes: [{ type: "addVoter", nodeId: 4 }] },
      { force: true },
    );
    const again = [
      leader.node.addLearner(4, { keepVote: true }),
      leader.node.addVoter(4, { timeoutMs: 100 }),
    ].map(outcomeOf);
    expect((await group.settled(promoted)).voters).toEqual([1, 2, 3, 4]);
    expect(await group.settled(Promise.all(again))).toMatchObject([
      { voters: [1, 2, 3, 4] },
      { code: "OCTOPII_RAFT_TIMEOUT" },
    ]);
    expect(leader.node.status().configuration).toMatchObject({
      voters: [1, 2, 3, 4],
      learners: [],
    });
    await group.close();
  });

  it("stays out once it was taken out, whoever meant to change it as a member", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const removed = leader.node.removeMember(3);
    const late = [
      leader.node.addLearner(3, { membersOnly: true }),
      leader.node.addVoter(3, { membersOnly: true }),
    ].map(outcomeOf);
    expect((await group.settled(removed)).voters).toEqual([1, 2]);
    const rejection = {
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      outcome: "failed",
      details: { rejection: "notMember" },
    };
    expect(await group.settled(Promise.all(late))).toMatchObject([rejection, rejection]);
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2], learners: [] });
    await group.close();
  });

  it("that is taken out again while it catches up is not waited for", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const failed = outcomeOf(leader.node.addVoter(4));
    await group.until(() => leader.node.status().configuration.learners.length > 0);
    await group.pass(2);
    await group.settled(leader.node.removeMember(4));
    expect(await group.settled(failed, 3)).toMatchObject({ code: "OCTOPII_RAFT_CATCH_UP_FAILED" });
    await group.close();
  });

  it("that votes by addVoter is never one that was removed meanwhile", async () => {
    // The learner is heard of before its removal is on the disks.
    const group = await Group.open({ writeMs: 20 });
    const leader = await group.elect(1);
    await group.start(4);
    await group.settled(leader.node.addLearner(4));
    await group.pass(200);
    const removed = leader.node.removeMember(4);
    const added = outcomeOf(leader.node.addVoter(4));
    await group.settled(removed);
    expect(await group.settled(added)).toMatchObject({ code: "OCTOPII_RAFT_CHANGE_REJECTED" });
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await group.close();
  });

  it("is the next leader's concern when this one loses leadership while it catches up", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const failed = outcomeOf(leader.node.addVoter(4));
    await group.until(() => leader.node.status().configuration.learners.length > 0);
    await group.pass(2);
    await group.settled(leader.node.transferLeadership(2));
    expect(await group.settled(failed, 3)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    await group.close();
  });

  it("takes another's place in one change", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 5);
    await group.start(4);
    await group.member(3).crash();
    const context = new TextEncoder().encode("four.example:4321");
    const configuration = await group.settled(leader.node.replaceMember(3, 4, { context }));
    expect(configuration).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [], learners: [] });
    const voters = leader.events.flatMap((event) =>
      event.type === "configuration" ? [event.configuration.voters.length] : [],
    );
    expect(Math.min(...voters)).toBe(3);
    await group.close();
  });

  it("cannot take its own place", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    expect(await outcomeOf(leader.node.replaceMember(3, 3))).toBeInstanceOf(RangeError);
    await group.pass(5);
    expect(leader.node.status().configuration.voters).toEqual([1, 2, 3]);
    await group.close();
  });

  it("can take the leader's place, which steps down then", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    const configuration = await group.settled(leader.node.replaceMember(1, 4));
    expect(configuration).toMatchObject({ voters: [2, 3, 4], votersOutgoing: [] });
    expect(leader.isLeader).toBe(false);
    await group.until(() => [2, 3, 4].some((id) => group.member(id).isLeader));
    await group.close();
  });
});

describe("removeMember", () => {
  it("takes a member out, which counts no more", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.member(3).crash();
    expect((await group.settled(leader.node.removeMember(3))).voters).toEqual([1, 2]);
    await group.write(leader, 3);
    await group.close();
  });

  it("has a leader that removes itself step down once that is in effect, and the others elect one of them (thesis §4.2.2)", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    expect((await group.settled(leader.node.removeMember(1))).voters).toEqual([2, 3]);
    expect(leader.node.status().role).toBe("follower");
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    await group.pass(500);
    expect(leader.isLeader).toBe(false);
    await group.close();
  });

  it("is refused if it left no quorum that is heard of, unless it is forced", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.member(3).crash();
    await group.pass(250);
    const refused = await group.settled(outcomeOf(leader.node.removeMember(2)));
    expect(refused).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      outcome: "failed",
      details: { rejection: "wouldLoseQuorum" },
    });
    expect((await group.settled(leader.node.removeMember(2, { force: true }))).voters).toEqual([
      1, 3,
    ]);
    await group.close();
  });

  it("is refused if the quorum that it left rested on a member whose disk hangs, though that answers heartbeats", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const { log } = group.member(3);
    const { append } = log;
    const held: (() => void)[] = [];
    log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(log, written))));
    await group.write(leader, 1);
    await group.pass(250);
    const refused = await group.settled(outcomeOf(leader.node.removeMember(2)));
    expect(refused).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "wouldLoseQuorum" },
    });
    log.append = append;
    for (const release of held) release();
    await group.pass(20);
    expect((await group.settled(leader.node.removeMember(2))).voters).toEqual([1, 3]);
    await group.close();
  });
});

describe("changeMembership", () => {
  it("takes one change after the other, each when the one before it is applied", async () => {
    const group = await Group.open({ writeMs: 5 });
    const leader = await group.elect(1);
    const calls = [4, 5, 6].map((id) => leader.node.addLearner(id));
    expect((await group.settled(Promise.all(calls), 100)).map(({ learners }) => learners)).toEqual([
      [4],
      [4, 5],
      [4, 5, 6],
    ]);
    await group.start(7);
    await group.start(8);
    const voters = await group.settled(
      Promise.all([leader.node.addVoter(7), leader.node.addVoter(8)]),
    );
    expect(voters.at(-1)?.voters).toEqual([1, 2, 3, 7, 8]);
    await group.close();
  });

  it("waits until a new leader has applied what an earlier one left", async () => {
    const group = await Group.open({ writeMs: 5 });
    await group.write(await group.elect(1), 10);
    for (const id of [1, 2, 3]) await group.member(id).crash();
    for (const id of [1, 2, 3]) await group.start(id);
    const [one, two, three] = [1, 2, 3].map((id) => group.member(id)) as [Member, Member, Member];
    await group.until(() => one.isLeader || two.isLeader || three.isLeader);
    const leader = [one, two, three].find(({ isLeader }) => isLeader) as Member;
    expect((await group.settled(leader.node.addLearner(4))).learners).toEqual([4]);
    await group.close();
  });

  it("says at its deadline that an earlier change was in the way, and at once when another leads meanwhile", async () => {
    const group = await Group.open({ options: { checkQuorum: false } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const first = outcomeOf(leader.node.addLearner(4));
    const second = outcomeOf(leader.node.addLearner(5, { timeoutMs: 100 }));
    const third = outcomeOf(leader.node.addLearner(6, { timeoutMs: 10_000 }));
    expect(await group.settled(second)).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
      message: expect.stringContaining("earlier membership change"),
    });
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    expect(await group.settled(third)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    expect(await group.settled(first)).toMatchObject({ outcome: expect.any(String) });
    await group.close();
  });

  it("resolves in the joint configuration if that is to stay, and otherwise when it has been left", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const learner = (nodeId: number) => [{ type: "addLearner", nodeId } as const];
    const joint = await group.settled(
      leader.node.changeMembership({ transition: "explicit", changes: learner(4) }),
    );
    expect(joint.votersOutgoing).toEqual([1, 2, 3]);
    const left = await group.settled(
      leader.node.changeMembership({ transition: "auto", changes: [] }),
    );
    expect(left).toMatchObject({ votersOutgoing: [], learners: [4] });
    const implicit = await group.settled(
      leader.node.changeMembership({ transition: "implicit", changes: learner(5) }),
    );
    expect(implicit).toMatchObject({ votersOutgoing: [], learners: [4, 5] });
    await group.close();
  });

  it("is the leader's to do, and refuses what is no sound change", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = await group.settled(outcomeOf(group.member(2).node.addLearner(4)));
    expect(follower).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 1 },
    });
    for (const nodeId of [-1, 0.5, Number.NaN]) {
      expect(
        await group.settled(
          outcomeOf(
            leader.node.changeMembership({
              transition: "auto",
              changes: [{ type: "addLearner", nodeId }],
            }),
          ),
        ),
      ).toMatchObject({ code: "OCTOPII_RAFT_CHANGE_REJECTED" });
    }
    expect(leader.node.stoppedBy).toBeNull();
    await group.close();
  });

  it("tells the state machine of every change, with its context, among the commands", async () => {
    const told: string[] = [];
    const group = await Group.open({
      ports: (id, { stateMachine }) => ({
        stateMachine: {
          apply: (commands) => {
            if (id === 3) told.push(...commands.map(() => "command"));
            return stateMachine.apply(commands);
          },
          membershipApplied: (entries: readonly Entry[]) => {
            if (id === 3)
              told.push(
                ...entries.map(
                  ({ kind, data }) =>
                    `${kind} ${new TextDecoder().decode(data).includes("four.example")}`,
                ),
              );
          },
        },
      }),
    });
    const leader = await group.elect(1);
    await group.write(leader, 1);
    await group.settled(
      leader.node.addLearner(4, { context: new TextEncoder().encode("four.example") }),
    );
    await group.write(leader, 1);
    await group.until(() => told.length === 4);
    expect(told).toEqual(["bootstrap false", "command", "configuration true", "command"]);
    await group.close();
  });

  it("that another leader's entry replaced has failed, as soon as that is known", async () => {
    const group = await Group.open({ options: { checkQuorum: false } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const lost = outcomeOf(leader.node.addLearner(4));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    expect(await group.settled(lost, 100)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "failed",
    });
    await group.close();
  });

  it("that a snapshot has skipped is in doubt", async () => {
    const group = await Group.open({ options: { checkQuorum: false, trailingEntries: 0 } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const lost = outcomeOf(leader.node.addLearner(4));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    const next = group.member(2).isLeader ? group.member(2) : group.member(3);
    await group.write(next, 5);
    await group.settled(next.node.snapshot());
    group.hub.heal();
    expect(await group.settled(lost, 100)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    expect(leader.machine.get("key 4")).toBe("key 4");
    await group.close();
  });
});

describe("replacing a member", () => {
  it("is refused where it would only take away, or only add", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    for (const [oldId, newId, fact] of [
      [3, 2, "node 2 is already a voter"],
      [33, 4, "node 33 is not a voter"],
    ] as const) {
      const refused = await group.settled(outcomeOf(leader.node.replaceMember(oldId, newId)));
      expect(refused).toMatchObject({ code: "OCTOPII_RAFT_CHANGE_REJECTED", outcome: "failed" });
      expect((refused as Error).message).toContain(fact);
    }
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await group.close();
  });
});

describe("a change that is asked of a leader who has just been elected", () => {
  it("waits for the voters that have yet to answer it", async () => {
    const group = await Group.open({ writeMs: 2 });
    const old = await group.elect(1);
    await group.pass(300);
    const removed = old.node.transferLeadership(2).then(() => group.member(2).node.removeMember(1));
    expect(await group.settled(removed)).toMatchObject({ voters: [2, 3] });
  });

  it("gives its own configuration, though the founders' is applied together with it", async () => {
    const group = await Group.open();
    const leader = group.member(1);
    leader.mayPass = ({ type }) => type !== "AppendEntries";
    leader.node.campaign();
    await group.until(() => leader.isLeader);
    const added = leader.node.addLearner(4);
    await group.pass(2);
    leader.mayPass = () => true;
    expect((await group.settled(added)).learners).toEqual([4]);
  });

  it("waits until a joint configuration of the leader before has been left", async () => {
    const group = await Group.open({ voters: [1, 2, 3, 4, 5], writeMs: 2 });
    const old = await group.elect(1);
    await group.pass(100);
    const { lastIndex } = old.node.status();
    old.mayPass = (message) =>
      message.type !== "AppendEntries" ||
      message.entries.every(({ index }) => index <= lastIndex + 1);
    void outcomeOf(
      old.node.changeMembership({
        transition: "implicit",
        changes: [{ type: "removeNode", nodeId: 5 }],
      }),
    );
    await group.pass(50);
    await old.crash();
    group.hub.isolate(5);
    const next = (): Member | undefined =>
      [...group.members.values()].find(({ isLeader }) => isLeader);
    await group.until(() => next() !== undefined);
    const { node } = next() as Member;
    expect(node.status().configuration.autoLeave).toBe(true);
    expect(await group.settled(node.addLearner(9))).toMatchObject({
      voters: [1, 2, 3, 4],
      learners: [9],
    });
  });
});
