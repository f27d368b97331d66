import { describe, expect, it } from "vitest";
import type { Entry } from "../../src/index.ts";
import { catchError, Group, type Member, set } from "./group.ts";

describe("a new member", () => {
  it("starts empty and learns the initial members and the state from the log", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 20);
    const joiner = await group.start(4);
    await group.advance(300);
    expect(joiner.node.status()).toMatchObject({
      currentTerm: 0,
      lastIndex: 0,
      configuration: { voters: [] },
    });
    await group.waitFor(leader.node.addLearner(4));
    await group.until(() => joiner.machine.get("key 19") === "key 19");
    expect(joiner.node.status().configuration).toMatchObject({
      voters: [1, 2, 3],
      learners: [4],
    });
    expect(joiner.node.leaderId).toBe(1);
    await group.close();
  });

  it("becomes a voter once it has caught up", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 20);
    await group.start(4);
    const configuration = await group.waitFor(leader.node.addVoter(4));
    expect(configuration).toMatchObject({ voters: [1, 2, 3, 4], learners: [] });
    expect(group.member(4).node.status().lastIndex).toBeGreaterThanOrEqual(22);
    // Four voters need a quorum of three: one node may fail, but not two.
    group.hub.isolate(3);
    await group.write(leader, 1);
    group.hub.isolate(2);
    expect(
      await group.waitFor(catchError(leader.node.propose(set("a"), { timeoutMs: 100 }))),
    ).toMatchObject({ outcome: "unknown" });
    await group.close();
  });

  it("stays a learner if onCaughtUp rejects", async () => {
    const group = await Group.open();
    const { node } = await group.elect(1);
    await group.start(4);
    const options = { onCaughtUp: () => Promise.reject(new Error("It lacks its files.")) };
    for (const call of [() => node.addVoter(4, options), () => node.replaceMember(3, 4, options)])
      await expect(group.waitFor(call())).rejects.toThrow("It lacks its files.");
    expect(node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    await group.close();
  });

  it("stays a learner while its catch-up rounds take too long", async () => {
    const group = await Group.open({ options: { catchUpRounds: 2 } });
    const leader = await group.elect(1);
    const joiner = await group.start(4);
    const append = joiner.log.append.bind(joiner.log);
    joiner.log.append = (...args) =>
      new Promise(
        (resolve) => void group.time.scheduler.setTimer(150, () => resolve(append(...args))),
      );
    const failed = catchError(leader.node.addVoter(4));
    let isOver = false;
    void failed.then(() => {
      isOver = true;
    });
    for (let at = 0; at < 100 && !isOver; at++) {
      await group.waitFor(leader.node.propose(set(`${at}`)));
      await group.advance(5);
    }
    expect(await failed).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
      outcome: "failed",
    });
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    joiner.log.append = append;
    expect((await group.waitFor(leader.node.addVoter(4))).voters).toEqual([1, 2, 3, 4]);
    await group.close();
  });

  it("keeps a pending promotion when it is added again concurrently", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    // Node 4 is not running. If it were demoted, it could not catch up to be promoted again.
    const promoted = leader.node.changeMembership(
      { transition: "auto", changes: [{ type: "addVoter", nodeId: 4 }] },
      { force: true },
    );
    const again = [
      leader.node.addLearner(4, { keepVote: true }),
      leader.node.addVoter(4, { timeoutMs: 100 }),
    ].map(catchError);
    expect((await group.waitFor(promoted)).voters).toEqual([1, 2, 3, 4]);
    expect(await group.waitFor(Promise.all(again))).toMatchObject([
      { voters: [1, 2, 3, 4] },
      { code: "OCTOPII_RAFT_TIMEOUT" },
    ]);
    expect(leader.node.status().configuration).toMatchObject({
      voters: [1, 2, 3, 4],
      learners: [],
    });
    await group.close();
  });

  it("is not added back by a membersOnly call after its removal", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const removed = leader.node.removeMember(3);
    const late = [
      leader.node.addLearner(3, { membersOnly: true }),
      leader.node.addVoter(3, { membersOnly: true }),
    ].map(catchError);
    expect((await group.waitFor(removed)).voters).toEqual([1, 2]);
    const rejection = {
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      outcome: "failed",
      details: { rejection: "notMember" },
    };
    expect(await group.waitFor(Promise.all(late))).toMatchObject([rejection, rejection]);
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2], learners: [] });
    await group.close();
  });

  it("fails addVoter immediately if it is removed while catching up", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const failed = catchError(leader.node.addVoter(4));
    await group.until(() => leader.node.status().configuration.learners.length > 0);
    await group.advance(2);
    await group.waitFor(leader.node.removeMember(4));
    expect(await group.waitFor(failed, 3)).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
    });
    await group.close();
  });

  it("is not promoted by addVoter if it was removed concurrently", async () => {
    // With slow writes, the learner is seen as caught up before its removal is durable.
    const group = await Group.open({ writeMs: 20 });
    const leader = await group.elect(1);
    await group.start(4);
    await group.waitFor(leader.node.addLearner(4));
    await group.advance(200);
    const removed = leader.node.removeMember(4);
    const added = catchError(leader.node.addVoter(4));
    await group.waitFor(removed);
    expect(await group.waitFor(added)).toMatchObject({ code: "OCTOPII_RAFT_CHANGE_REJECTED" });
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await group.close();
  });

  it("fails addVoter with NOT_LEADER if leadership moves while it catches up", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const failed = catchError(leader.node.addVoter(4));
    await group.until(() => leader.node.status().configuration.learners.length > 0);
    await group.advance(2);
    await group.waitFor(leader.node.transferLeadership(2));
    expect(await group.waitFor(failed, 3)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    await group.close();
  });

  it("replaces another member in one change", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.write(leader, 5);
    await group.start(4);
    await group.member(3).crash();
    const context = new TextEncoder().encode("four.example:4321");
    const configuration = await group.waitFor(leader.node.replaceMember(3, 4, { context }));
    expect(configuration).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [], learners: [] });
    const voters = leader.events.flatMap((event) =>
      event.type === "configuration" ? [event.configuration.voters.length] : [],
    );
    expect(Math.min(...voters)).toBe(3);
    await group.close();
  });

  it("cannot replace itself", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    expect(await catchError(leader.node.replaceMember(3, 3))).toBeInstanceOf(RangeError);
    await group.advance(5);
    expect(leader.node.status().configuration.voters).toEqual([1, 2, 3]);
    await group.close();
  });

  it("can replace the leader, which then steps down", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    const configuration = await group.waitFor(leader.node.replaceMember(1, 4));
    expect(configuration).toMatchObject({ voters: [2, 3, 4], votersOutgoing: [] });
    expect(leader.isLeader).toBe(false);
    await group.until(() => [2, 3, 4].some((id) => group.member(id).isLeader));
    await group.close();
  });
});

describe("removeMember", () => {
  it("removes a member from the quorum", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.member(3).crash();
    expect((await group.waitFor(leader.node.removeMember(3))).voters).toEqual([1, 2]);
    await group.write(leader, 3);
    await group.close();
  });

  it("makes a leader that removes itself step down for another (thesis §4.2.2)", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    expect((await group.waitFor(leader.node.removeMember(1))).voters).toEqual([2, 3]);
    expect(leader.node.status().role).toBe("follower");
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    await group.advance(500);
    expect(leader.isLeader).toBe(false);
    await group.close();
  });

  it("rejects a removal that leaves no reachable quorum, unless forced", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.member(3).crash();
    await group.advance(250);
    const rejected = await group.waitFor(catchError(leader.node.removeMember(2)));
    expect(rejected).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      outcome: "failed",
      details: { rejection: "wouldLoseQuorum" },
    });
    expect((await group.waitFor(leader.node.removeMember(2, { force: true }))).voters).toEqual([
      1, 3,
    ]);
    await group.close();
  });

  it("does not count a member with a hung disk, though it responds to heartbeats", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const { log } = group.member(3);
    const { append } = log;
    const held: (() => void)[] = [];
    log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(log, written))));
    await group.write(leader, 1);
    await group.advance(250);
    const rejected = await group.waitFor(catchError(leader.node.removeMember(2)));
    expect(rejected).toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "wouldLoseQuorum" },
    });
    log.append = append;
    for (const release of held) release();
    await group.advance(20);
    expect((await group.waitFor(leader.node.removeMember(2))).voters).toEqual([1, 3]);
    await group.close();
  });
});

describe("changeMembership", () => {
  it("runs concurrent changes one at a time", async () => {
    const group = await Group.open({ writeMs: 5 });
    const leader = await group.elect(1);
    const calls = [4, 5, 6].map((id) => leader.node.addLearner(id));
    expect((await group.waitFor(Promise.all(calls), 100)).map(({ learners }) => learners)).toEqual([
      [4],
      [4, 5],
      [4, 5, 6],
    ]);
    await group.start(7);
    await group.start(8);
    const voters = await group.waitFor(
      Promise.all([leader.node.addVoter(7), leader.node.addVoter(8)]),
    );
    expect(voters.at(-1)?.voters).toEqual([1, 2, 3, 7, 8]);
    await group.close();
  });

  it("waits until a new leader has applied the entries of earlier terms", async () => {
    const group = await Group.open({ writeMs: 5 });
    await group.write(await group.elect(1), 10);
    for (const id of [1, 2, 3]) await group.member(id).crash();
    for (const id of [1, 2, 3]) await group.start(id);
    const [one, two, three] = [1, 2, 3].map((id) => group.member(id)) as [Member, Member, Member];
    await group.until(() => one.isLeader || two.isLeader || three.isLeader);
    const leader = [one, two, three].find(({ isLeader }) => isLeader) as Member;
    expect((await group.waitFor(leader.node.addLearner(4))).learners).toEqual([4]);
    await group.close();
  });

  it("fails a queued change at its deadline, or as soon as leadership is lost", async () => {
    const group = await Group.open({ options: { checkQuorum: false } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const first = catchError(leader.node.addLearner(4, { force: true }));
    const second = catchError(leader.node.addLearner(5, { timeoutMs: 100 }));
    const third = catchError(leader.node.addLearner(6, { timeoutMs: 10_000 }));
    expect(await group.waitFor(second)).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: "failed",
      message: expect.stringContaining("earlier membership change"),
    });
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    expect(await group.waitFor(third)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
    });
    expect(await group.waitFor(first)).toMatchObject({ outcome: expect.any(String) });
    await group.close();
  });

  it("resolves in an explicit joint configuration, and after leaving an implicit one", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const learner = (nodeId: number) => [{ type: "addLearner", nodeId } as const];
    const joint = await group.waitFor(
      leader.node.changeMembership({ transition: "explicit", changes: learner(4) }),
    );
    expect(joint.votersOutgoing).toEqual([1, 2, 3]);
    const left = await group.waitFor(
      leader.node.changeMembership({ transition: "auto", changes: [] }),
    );
    expect(left).toMatchObject({ votersOutgoing: [], learners: [4] });
    const implicit = await group.waitFor(
      leader.node.changeMembership({ transition: "implicit", changes: learner(5) }),
    );
    expect(implicit).toMatchObject({ votersOutgoing: [], learners: [4, 5] });
    await group.close();
  });

  it("rejects calls on a follower and invalid changes", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    const follower = await group.waitFor(catchError(group.member(2).node.addLearner(4)));
    expect(follower).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
      outcome: "failed",
      details: { leaderId: 1 },
    });
    for (const nodeId of [-1, 0.5, Number.NaN]) {
      expect(
        await group.waitFor(
          catchError(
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

  it("passes each change and its context to the state machine in log order", async () => {
    const received: string[] = [];
    const group = await Group.open({
      dependencies: (id, { stateMachine }) => ({
        stateMachine: {
          apply: (commands) => {
            if (id === 3) received.push(...commands.map(() => "command"));
            return stateMachine.apply(commands);
          },
          membershipApplied: (entries: readonly Entry[]) => {
            if (id === 3)
              received.push(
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
    await group.waitFor(
      leader.node.addLearner(4, { context: new TextEncoder().encode("four.example") }),
    );
    await group.write(leader, 1);
    await group.until(() => received.length === 4);
    expect(received).toEqual(["bootstrap false", "command", "configuration true", "command"]);
    await group.close();
  });

  it("fails as soon as another leader's entry overwrites the change", async () => {
    const group = await Group.open({ options: { checkQuorum: false } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const lost = catchError(leader.node.addLearner(4, { force: true }));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    group.hub.heal();
    expect(await group.waitFor(lost, 100)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "failed",
    });
    await group.close();
  });

  it("has an unknown outcome if a snapshot covers the change's index", async () => {
    const group = await Group.open({ options: { checkQuorum: false, trailingEntries: 0 } });
    const leader = await group.elect(1);
    group.hub.isolate(1);
    const lost = catchError(leader.node.addLearner(4, { force: true }));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader);
    const next = group.member(2).isLeader ? group.member(2) : group.member(3);
    await group.write(next, 5);
    await group.waitFor(next.node.snapshot());
    group.hub.heal();
    expect(await group.waitFor(lost, 100)).toMatchObject({
      code: "OCTOPII_RAFT_LEADERSHIP_LOST",
      outcome: "unknown",
    });
    expect(leader.machine.get("key 4")).toBe("key 4");
    await group.close();
  });
});

describe("replacing a member", () => {
  it("rejects a replacement that would only remove or only add a voter", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    for (const [oldId, newId, fact] of [
      [3, 2, "node 2 is already a voter"],
      [33, 4, "node 33 is not a voter"],
    ] as const) {
      const rejected = await group.waitFor(catchError(leader.node.replaceMember(oldId, newId)));
      expect(rejected).toMatchObject({ code: "OCTOPII_RAFT_CHANGE_REJECTED", outcome: "failed" });
      expect((rejected as Error).message).toContain(fact);
    }
    expect(leader.node.status().configuration).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await group.close();
  });
});

describe("a change on a newly elected leader", () => {
  it("waits for voters that have not responded to the leader yet", async () => {
    const group = await Group.open({ writeMs: 2 });
    const old = await group.elect(1);
    await group.advance(300);
    const removed = old.node.transferLeadership(2).then(() => group.member(2).node.removeMember(1));
    expect(await group.waitFor(removed)).toMatchObject({ voters: [2, 3] });
  });

  it("returns its own configuration when applied together with the bootstrap entry", async () => {
    const group = await Group.open();
    const leader = group.member(1);
    leader.sendFilter = ({ type }) => type !== "AppendEntries";
    leader.node.campaign();
    await group.until(() => leader.isLeader);
    const added = leader.node.addLearner(4);
    await group.advance(2);
    leader.sendFilter = () => true;
    expect((await group.waitFor(added)).learners).toEqual([4]);
  });

  it("waits until the previous leader's joint configuration has been left", async () => {
    const group = await Group.open({ voters: [1, 2, 3, 4, 5], writeMs: 2 });
    const old = await group.elect(1);
    await group.advance(100);
    const { lastIndex } = old.node.status();
    old.sendFilter = (message) =>
      message.type !== "AppendEntries" ||
      message.entries.every(({ index }) => index <= lastIndex + 1);
    void catchError(
      old.node.changeMembership({
        transition: "implicit",
        changes: [{ type: "removeNode", nodeId: 5 }],
      }),
    );
    await group.advance(50);
    await old.crash();
    group.hub.isolate(5);
    const next = (): Member | undefined =>
      [...group.members.values()].find(({ isLeader }) => isLeader);
    await group.until(() => next() !== undefined);
    const { node } = next() as Member;
    expect(node.status().configuration.autoLeave).toBe(true);
    expect(await group.waitFor(node.addLearner(9))).toMatchObject({
      voters: [1, 2, 3, 4],
      learners: [9],
    });
  });
});
