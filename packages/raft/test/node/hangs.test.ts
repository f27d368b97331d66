import { createRandom } from "@octopii/testing";
import { describe, expect, it, vi } from "vitest";
import { PendingWrites } from "../../src/core/pending-writes.js";
import { isRaftError } from "../../src/index.js";
import { Group, keepingLogger, outcomeOf, set } from "./group.js";

const never = (): Promise<never> => new Promise(() => undefined);

describe("A leader that can do no work", () => {
  it("steps down when its disk hangs, stands for no election, and comes back when writes go on", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const { append } = leader.log;
    const held: (() => void)[] = [];
    leader.log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(leader.log, written))));
    const lost = outcomeOf(leader.node.propose(set("a")));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 3_000);
    expect(leader.events).toContainEqual({
      type: "stalled",
      part: "storage",
      term: expect.any(Number),
    });
    expect(await lost).toMatchObject({ outcome: "unknown" });
    expect(await group.settled(group.member(2).node.propose(set("b")))).toBe(null);
    leader.node.campaign();
    await group.pass(20);
    expect(leader.events).toContainEqual({
      type: "campaignSkipped",
      obstacle: "stalled",
      term: expect.any(Number),
    });
    leader.log.append = append;
    for (const release of held) release();
    await group.until(() => leader.machine.get("b") === "b");
  });

  it("steps down when its state machine hangs", async () => {
    let hangs = false;
    const group = await Group.open({
      ports: (id, { stateMachine }) =>
        id !== 1
          ? {}
          : {
              stateMachine: {
                apply: (commands) => (hangs ? never() : stateMachine.apply(commands)),
              },
            },
    });
    const leader = await group.elect(1);
    hangs = true;
    void outcomeOf(leader.node.propose(set("a")));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 3_000);
    expect(leader.events).toContainEqual({
      type: "stalled",
      part: "stateMachine",
      term: expect.any(Number),
    });
    expect(await group.settled(group.member(2).node.propose(set("b")))).toBe(null);
  });
});

describe("A follower whose disk hangs", () => {
  it("keeps no more answers than it needs, however long that lasts, and goes on afterwards", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const follower = group.member(3);
    const { append } = follower.log;
    const held: (() => void)[] = [];
    follower.log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(follower.log, written))));
    const add = vi.spyOn(PendingWrites.prototype, "add");
    await group.write(leader, 1);
    await group.pass(15_000);
    const waiting = add.mock.contexts.map((writes) => (writes as PendingWrites).size);
    expect(Math.max(...waiting)).toBe(1_000);
    add.mockRestore();
    follower.log.append = append;
    for (const release of held) release();
    await group.settled(leader.node.propose(set("after")));
    await group.until(() => follower.machine.get("after") === "after");
    await group.close();
  });

  it("says so, and does not send callers to a leader that is gone", async () => {
    const { logger, errors } = keepingLogger();
    const group = await Group.open({ writeMs: 1, ports: (id) => (id === 3 ? { logger } : {}) });
    const leader = await group.elect(1);
    const follower = group.member(3);
    follower.log.append = never;
    await group.write(leader, 1);
    await group.until(() => follower.count("stalled") > 0);
    await group.pass(500);
    expect(follower.events.filter(({ type }) => type === "stalled")).toEqual([
      { type: "stalled", part: "storage", term: 1 },
    ]);
    expect(errors).toMatchObject([
      { message: expect.stringMatching(/Storage stalled: this node cannot lead/) },
    ]);
    expect(follower.node.leaderId).toBe(1);
    await leader.crash();
    await group.pass(250);
    expect(follower.node.leaderId).toBe(0);
    expect(await group.settled(outcomeOf(follower.node.propose(set("a"))), 20)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
    });
  });
});

describe("close", () => {
  it("ends by its deadline though a write hangs, and says so", async () => {
    const warnings: string[] = [];
    const say = (_: unknown, message?: string): void => void warnings.push(message ?? "");
    const quiet = (): void => undefined;
    const logger = { trace: quiet, debug: quiet, info: quiet, warn: say, error: say };
    const group = await Group.open({ writeMs: 1, ports: () => ({ logger }) });
    const leader = await group.elect(1);
    leader.log.append = never;
    void outcomeOf(leader.node.propose(set("a")));
    await group.pass(10);
    const begun = group.time.clock.now();
    await group.settled(leader.node.close({ timeoutMs: 300 }));
    expect(group.time.clock.now() - begun).toBeLessThanOrEqual(301);
    expect(warnings).toContainEqual(expect.stringMatching(/storage or the state machine was still busy/));
  });

  it("writes nothing later, when another node may have taken over its storage", async () => {
    let end = (): void => undefined;
    let hangs = false;
    const group = await Group.open({
      ports: (id, { stateMachine }) => {
        const apply: typeof stateMachine.apply = (commands) => {
          if (!hangs) return stateMachine.apply(commands);
          return new Promise((resolve) => {
            end = () => resolve(commands.map(() => null));
          });
        };
        return id === 3 ? { stateMachine: { apply } } : {};
      },
    });
    const leader = await group.elect(1);
    const { node, log } = group.member(3);
    hangs = true;
    void outcomeOf(leader.node.propose(set("a")));
    await group.pass(50);
    await group.settled(node.close({ timeoutMs: 10 }));
    const append = vi.spyOn(log, "append");
    end();
    await group.pass(50);
    expect(append).not.toHaveBeenCalled();
  });

  it.each([Number.POSITIVE_INFINITY, Number.NaN, -5])(
    "refuses to wait for %d ms, and closes all the same",
    async (timeoutMs) => {
      const group = await Group.open({ voters: [1] });
      const { node } = await group.elect(1);
      expect(await group.settled(outcomeOf(node.close({ timeoutMs })))).toBeInstanceOf(RangeError);
      expect(await group.settled(outcomeOf(node.propose(set("a"))))).toMatchObject({
        code: "OCTOPII_RAFT_STOPPED",
      });
    },
  );

  it("ends with the reason of its signal, and goes on by itself", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    leader.log.append = never;
    void outcomeOf(leader.node.propose(set("a")));
    await group.pass(10);
    const controller = new AbortController();
    const closing = outcomeOf(leader.node.close({ signal: controller.signal }));
    controller.abort("enough");
    expect(await group.settled(closing)).toBe("enough");
  });
});

describe("openRaftNode", () => {
  it("ends with the reason of its signal while storage hangs", async () => {
    const controller = new AbortController();
    const group = new Group({
      ports: (_, { storage }) => ({
        storage: Object.assign(Object.create(storage), { load: never }),
      }),
    });
    const opening = outcomeOf(group.start(1, { signal: controller.signal } as object));
    controller.abort("enough");
    expect(await opening).toBe("enough");
  });
});

describe("Randomness from a seed", () => {
  it("that all members share still has them campaign at different times", async () => {
    const random = createRandom("shared");
    const group = await Group.open({ ports: () => ({ random }) });
    await group.until(() => [1, 2, 3].some((id) => group.member(id).isLeader), 3_000);
  });

  it("that begins anew with each start does not have a node's commands taken for those of its last life", async () => {
    const group = await Group.open({ ports: (id) => ({ random: createRandom(`node ${id}`) }) });
    await group.elect(1);
    for (let count = 0; count < 5; count++)
      await group.settled(group.member(2).node.propose(set("a")));
    await group.member(2).crash();
    await group.start(2);
    await group.until(() => group.member(2).node.leaderId === 1);
    expect(await group.settled(outcomeOf(group.member(2).node.propose(set("b"))))).toBe(null);
  });
});

describe("Who is cut off and cannot campaign", () => {
  it("forgets the leader: nobody is sent to one that may be gone", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    await group.settled(leader.node.addLearner(4));
    await group.until(() => group.member(4).node.leaderId === 1);
    group.hub.isolate(4);
    await group.until(() => group.member(4).node.leaderId === 0);
    const refused = await group.settled(outcomeOf(group.member(4).node.propose(set("a"))));
    expect(isRaftError(refused, "OCTOPII_RAFT_NOT_LEADER")).toBe(true);
  });
});
