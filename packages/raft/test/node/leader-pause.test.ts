import { describe, expect, it, onTestFinished } from "vitest";
import type { PeerNetwork } from "../../src/index.ts";
import type { RaftNodeConfig } from "../../src/node/node-options.ts";
import { catchError, Group, type OverrideDependencies, set } from "./group.ts";

/** A process whose timers, turns and incoming messages wait while it is blocked. */
class BlockableProcess {
  receiver: Parameters<PeerNetwork["attach"]>[1] | null = null;
  #waiting: (() => void)[] | null = null;

  block(): void {
    this.#waiting = [];
  }

  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const callback of waiting) callback();
  }

  readonly wrap: OverrideDependencies = ({ scheduler, network }) => ({
    scheduler: {
      nextTurn: (callback) => scheduler.nextTurn(() => this.#run(callback)),
      setTimer: (delayMs, callback) => {
        let pending: (() => void) | null = callback;
        const timer = scheduler.setTimer(delayMs, () => this.#run(() => pending?.()));
        return {
          cancel: () => {
            pending = null;
            timer.cancel();
          },
        };
      },
    },
    network: {
      ...network,
      attach: (group, receiver) => {
        this.receiver = receiver;
        return network.attach(group, {
          ...receiver,
          receive: (from, messages) => this.#run(() => receiver.receive(from, messages)),
        });
      },
    },
  });

  #run(callback: () => void): void {
    if (this.#waiting === null) callback();
    else this.#waiting.push(callback);
  }
}

/** Longer than any test runs. */
const longMs = 100_000;
/** Enough for an election timeout of 100 to 200 ms, and for one split vote. */
const electionMs = 450;

/** Opens a group of three that node 1 leads. Closing it checks that no timer remains. */
async function openGroup(options: Partial<RaftNodeConfig> = {}) {
  const processes = [1, 2, 3].map(() => new BlockableProcess());
  const getProcess = (id: number) => processes[id - 1] as BlockableProcess;
  const group = await Group.open({ options, dependencies: (id, all) => getProcess(id).wrap(all) });
  onTestFinished(() => group.close());
  const leader = await group.elect(1);
  await group.write(leader, 1);
  await group.advance(20);
  const getNode = (id: number) => group.member(id).node;
  const term = leader.node.status().currentTerm;
  return {
    group,
    leader,
    term,
    getNode,
    getProcess,
    announce: (durationMs: number, ids = [1, 2, 3]) => {
      for (const id of ids)
        expect(getNode(id).expectLeaderPause({ leaderId: 1, term, durationMs })).toBe(true);
    },
    isolate: (id: number) => {
      for (const other of [1, 2, 3]) if (other !== id) group.hub.cut(id, other);
    },
    expectSameLeader: (ids = [1, 2, 3]) => {
      for (const id of ids)
        expect(getNode(id).status()).toMatchObject({ leaderId: 1, currentTerm: term });
    },
    waitForSuccessor: async (withinMs = electionMs) => {
      await group.until(() => group.member(2).isLeader || group.member(3).isLeader, withinMs);
      return group.member(group.member(2).isLeader ? 2 : 3);
    },
  };
}

describe.each([false, true])("an announced pause, with leaseReads %s", (leaseReads) => {
  it("keeps a leader that blocks in the same turn for 60 election timeouts", async () => {
    const { group, leader, announce, getProcess, expectSameLeader } = await openGroup({
      leaseReads,
    });
    announce(longMs);
    getProcess(1).block();
    await group.advance(6_000);
    getProcess(1).resume();
    announce(0);
    await group.write(leader, 1);
    await group.advance(electionMs);
    expectSameLeader();
    expect(leader.count("stalled")).toBe(0);
  });

  it("completes pending calls afterwards, unless their deadline has passed", async () => {
    const { group, announce, getNode, getProcess } = await openGroup({ leaseReads });
    announce(longMs);
    const patient = { timeoutMs: longMs };
    const calls = [getNode(1).propose(set("a"), patient), getNode(2).readIndex(patient)];
    const impatient = catchError(getNode(3).readIndex({ lease: true, timeoutMs: 300 }));
    getProcess(1).block();
    await group.advance(600);
    expect(await impatient).toMatchObject({ code: expect.stringContaining("TIMEOUT") });
    getProcess(1).resume();
    await group.waitFor(Promise.all(calls), 50);
  });

  it("keeps the leader while its followers block", async () => {
    const { group, announce, getProcess, expectSameLeader } = await openGroup({ leaseReads });
    announce(longMs);
    for (const id of [2, 3]) getProcess(id).block();
    await group.advance(1_050);
    announce(0, [1]);
    await group.advance(80);
    for (const id of [2, 3]) getProcess(id).resume();
    await group.advance(electionMs);
    expectSameLeader();
  });

  it("holds against a voter that missed it, although a timer had nearly expired", async () => {
    const { group, announce, getProcess, expectSameLeader } = await openGroup({ leaseReads });
    getProcess(1).block();
    await group.advance(88);
    announce(longMs, [2]);
    await group.advance(1_000);
    getProcess(1).resume();
    await group.advance(30);
    expectSameLeader();
  });

  it.each([0, 500, 2_000])("is replaced by a pause of %i ms, then times out", async (ms) => {
    const { group, announce, isolate, expectSameLeader, waitForSuccessor } = await openGroup({
      leaseReads,
    });
    isolate(1);
    await group.advance(70);
    announce(1_000);
    await group.advance(300);
    announce(ms);
    await group.advance(ms + 85);
    expectSameLeader();
    await waitForSuccessor();
    await group.until(() => !group.member(1).isLeader, 200);
  });

  it("is not prolonged by the time for which a node blocks", async () => {
    const { group, leader, announce, isolate, getProcess } = await openGroup({ leaseReads });
    announce(2_000);
    await group.advance(1);
    isolate(1);
    getProcess(1).block();
    await group.advance(2_000);
    getProcess(1).resume();
    await group.until(() => !leader.isLeader, 220);
  });

  it("permits no read on a leader that was replaced during it", async () => {
    const { group, leader, announce, isolate, waitForSuccessor } = await openGroup({ leaseReads });
    announce(longMs, [1]);
    isolate(1);
    await group.write(await waitForSuccessor(), 1);
    expect(leader.isLeader).toBe(true);
    const read = catchError(leader.node.readIndex({ lease: true, timeoutMs: 50 }));
    expect(await group.waitFor(read)).toMatchObject({ code: expect.stringContaining("TIMEOUT") });
  });

  it("allows a transfer, and does not cover the next leader", async () => {
    const { group, leader, announce, isolate } = await openGroup({ leaseReads });
    announce(longMs);
    await group.waitFor(leader.node.transferLeadership(2), 50);
    isolate(2);
    await group.until(() => !group.member(2).isLeader, electionMs);
    await group.until(() => leader.isLeader || group.member(3).isLeader, electionMs);
  });

  it("ends if the leader restarts without a refused connection", async () => {
    const { group, leader, announce } = await openGroup({ leaseReads });
    announce(longMs);
    await leader.crash();
    await group.start(1);
    await group.until(() => [1, 2, 3].some((id) => group.member(id).isLeader), 200 + electionMs);
  });
});

describe("a refused connection during an announced pause", () => {
  async function refuse(options: Partial<RaftNodeConfig>) {
    const fixture = await openGroup(options);
    fixture.announce(longMs);
    await fixture.group.advance(300);
    await fixture.leader.crash();
    for (const id of [2, 3]) fixture.getProcess(id).receiver?.unreachable(1, true);
    return fixture;
  }

  it("starts an election immediately", async () => {
    const { waitForSuccessor } = await refuse({});
    await waitForSuccessor(20);
  });

  it.each([{ leaseReads: true }, { preVote: false }, { checkQuorum: false }])(
    "is followed by a normal election timeout with %o",
    async (options) => {
      const { group, expectSameLeader, waitForSuccessor } = await refuse(options);
      await group.advance(80);
      expectSameLeader([2, 3]);
      await waitForSuccessor();
    },
  );
});

describe("expectLeaderPause()", () => {
  it("ignores another leader or term, and a node that has no leader or is closed", async () => {
    const { group, term, getNode, isolate } = await openGroup();
    const pause = { leaderId: 1, term, durationMs: longMs };
    for (const wrong of [{ leaderId: 3 }, { term: term - 1 }, { term: term + 1 }])
      expect(getNode(2).expectLeaderPause({ ...pause, ...wrong })).toBe(false);
    isolate(2);
    await group.until(() => getNode(2).leaderId === 0, electionMs);
    expect(getNode(2).expectLeaderPause({ ...pause, leaderId: 0 })).toBe(false);
    await group.waitFor(getNode(3).close());
    expect(getNode(3).expectLeaderPause(pause)).toBe(false);
  });

  it("does not cover a new leader whose first message arrives in the same turn", async () => {
    const { group, term, announce, getNode, getProcess, isolate } = await openGroup();
    const sent = group.member(1).sent.flatMap(({ messages }) => messages);
    const heartbeats = sent.filter(({ type, to }) => type === "Heartbeat" && to === 2).slice(-1);
    const fromSuccessor = heartbeats.map((message) => ({ ...message, from: 3, term: term + 1 }));
    isolate(2);
    announce(longMs, [2]);
    getProcess(2).receiver?.receive(3, fromSuccessor);
    await group.until(() => getNode(2).leaderId === 3, 5);
    await group.until(() => getNode(2).leaderId === 0, electionMs);
  });

  it.each(["forgetLeader", "campaign"] as const)("is cancelled by %s()", async (method) => {
    const { group, announce, getNode, isolate } = await openGroup();
    announce(longMs);
    isolate(2);
    getNode(2)[method]();
    await group.advance(5);
    const campaigns = group.member(2).count("campaign");
    await group.until(() => group.member(2).count("campaign") > campaigns, electionMs);
  });

  it("delays no election by ending a pause that does not exist", async () => {
    const { group, term, getNode, isolate } = await openGroup();
    isolate(2);
    const end = { leaderId: 1, term, durationMs: 0 };
    await group.until(() => !getNode(2).expectLeaderPause(end), electionMs);
  });

  it.each([-1, Number.NaN, Number.POSITIVE_INFINITY])("rejects a duration of %d", async (ms) => {
    const { announce } = await openGroup();
    expect(() => announce(ms)).toThrow(/durationMs/);
  });
});
