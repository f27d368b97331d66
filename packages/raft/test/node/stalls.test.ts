import { createRandom } from "@octopii/testing";
import { describe, expect, it, vi } from "vitest";
import { PendingWrites } from "../../src/core/pending-writes.ts";
import { isRaftError } from "../../src/index.ts";
import { catchError, createRecordingLogger, Group, set } from "./group.ts";

const never = (): Promise<never> => new Promise(() => undefined);

describe("a stalled leader", () => {
  it("steps down when its disk hangs, does not campaign, and recovers with the disk", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const { append } = leader.log;
    const held: (() => void)[] = [];
    leader.log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(leader.log, written))));
    const lost = catchError(leader.node.propose(set("a")));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 3_000);
    expect(leader.events).toContainEqual({
      type: "stalled",
      part: "storage",
      term: expect.any(Number),
    });
    expect(await lost).toMatchObject({ outcome: "unknown" });
    expect(await group.waitFor(group.member(2).node.propose(set("b")))).toBe(null);
    leader.node.campaign();
    await group.advance(20);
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
      dependencies: (id, { stateMachine }) =>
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
    void catchError(leader.node.propose(set("a")));
    await group.until(() => group.member(2).isLeader || group.member(3).isLeader, 3_000);
    expect(leader.events).toContainEqual({
      type: "stalled",
      part: "stateMachine",
      term: expect.any(Number),
    });
    expect(await group.waitFor(group.member(2).node.propose(set("b")))).toBe(null);
  });
});

describe("a follower whose disk hangs", () => {
  it("bounds its pending responses, and recovers with the disk", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    const follower = group.member(3);
    const { append } = follower.log;
    const held: (() => void)[] = [];
    follower.log.append = (...written) =>
      new Promise((resolve) => held.push(() => resolve(append.apply(follower.log, written))));
    const add = vi.spyOn(PendingWrites.prototype, "add");
    await group.write(leader, 1);
    await group.advance(15_000);
    const waiting = add.mock.contexts.map((writes) => (writes as PendingWrites).size);
    expect(Math.max(...waiting)).toBe(1_000);
    add.mockRestore();
    follower.log.append = append;
    for (const release of held) release();
    await group.waitFor(leader.node.propose(set("after")));
    await group.until(() => follower.machine.get("after") === "after");
    await group.close();
  });

  it("reports the stall and does not redirect callers to a failed leader", async () => {
    const { logger, errors } = createRecordingLogger();
    const group = await Group.open({
      writeMs: 1,
      dependencies: (id) => (id === 3 ? { logger } : {}),
    });
    const leader = await group.elect(1);
    const follower = group.member(3);
    follower.log.append = never;
    await group.write(leader, 1);
    await group.until(() => follower.count("stalled") > 0);
    await group.advance(500);
    expect(follower.events.filter(({ type }) => type === "stalled")).toEqual([
      { type: "stalled", part: "storage", term: 1 },
    ]);
    expect(errors).toMatchObject([
      { message: expect.stringMatching(/Storage stalled: this node cannot lead/) },
    ]);
    expect(follower.node.leaderId).toBe(1);
    await leader.crash();
    await group.advance(250);
    expect(follower.node.leaderId).toBe(0);
    expect(await group.waitFor(catchError(follower.node.propose(set("a"))), 20)).toMatchObject({
      code: "OCTOPII_RAFT_NOT_LEADER",
    });
  });
});

describe("close", () => {
  it("resolves at its deadline with a warning when a write hangs", async () => {
    const warnings: string[] = [];
    const record = (_: unknown, message?: string): void => void warnings.push(message ?? "");
    const quiet = (): void => undefined;
    const logger = { trace: quiet, debug: quiet, info: quiet, warn: record, error: record };
    const group = await Group.open({ writeMs: 1, dependencies: () => ({ logger }) });
    const leader = await group.elect(1);
    leader.log.append = never;
    void catchError(leader.node.propose(set("a")));
    await group.advance(10);
    const startedAt = group.time.clock.now();
    await group.waitFor(leader.node.close({ timeoutMs: 300 }));
    expect(group.time.clock.now() - startedAt).toBeLessThanOrEqual(301);
    expect(warnings).toContainEqual(
      expect.stringMatching(/storage or the state machine was still busy/),
    );
  });

  it("writes nothing afterwards, when another node may own the storage", async () => {
    let end = (): void => undefined;
    let hangs = false;
    const group = await Group.open({
      dependencies: (id, { stateMachine }) => {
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
    void catchError(leader.node.propose(set("a")));
    await group.advance(50);
    await group.waitFor(node.close({ timeoutMs: 10 }));
    const append = vi.spyOn(log, "append");
    end();
    await group.advance(50);
    expect(append).not.toHaveBeenCalled();
  });

  it.each([Number.POSITIVE_INFINITY, Number.NaN, -5])(
    "rejects a timeout of %d ms but still closes",
    async (timeoutMs) => {
      const group = await Group.open({ voters: [1] });
      const { node } = await group.elect(1);
      expect(await group.waitFor(catchError(node.close({ timeoutMs })))).toBeInstanceOf(RangeError);
      expect(await group.waitFor(catchError(node.propose(set("a"))))).toMatchObject({
        code: "OCTOPII_RAFT_STOPPED",
      });
    },
  );

  it("rejects with the signal's reason when aborted", async () => {
    const group = await Group.open({ writeMs: 1 });
    const leader = await group.elect(1);
    leader.log.append = never;
    void catchError(leader.node.propose(set("a")));
    await group.advance(10);
    const controller = new AbortController();
    const closing = catchError(leader.node.close({ signal: controller.signal }));
    controller.abort("enough");
    expect(await group.waitFor(closing)).toBe("enough");
  });
});

describe("openRaftNode", () => {
  it("rejects with the signal's reason while storage hangs", async () => {
    const controller = new AbortController();
    const group = new Group({
      dependencies: (_, { storage }) => ({
        storage: Object.assign(Object.create(storage), { load: never }),
      }),
    });
    const opening = catchError(group.start(1, { signal: controller.signal } as object));
    controller.abort("enough");
    expect(await opening).toBe("enough");
  });
});

describe("a seeded random source", () => {
  it("elects a leader even if all members share the source", async () => {
    const random = createRandom("shared");
    const group = await Group.open({ dependencies: () => ({ random }) });
    await group.until(() => [1, 2, 3].some((id) => group.member(id).isLeader), 3_000);
  });
});

describe("an isolated learner", () => {
  it("forgets the leader, so that callers are not redirected to it", async () => {
    const group = await Group.open();
    const leader = await group.elect(1);
    await group.start(4);
    await group.waitFor(leader.node.addLearner(4));
    await group.until(() => group.member(4).node.leaderId === 1);
    group.hub.isolate(4);
    await group.until(() => group.member(4).node.leaderId === 0);
    const rejected = await group.waitFor(catchError(group.member(4).node.propose(set("a"))));
    expect(isRaftError(rejected, "OCTOPII_RAFT_NOT_LEADER")).toBe(true);
  });
});
