import { describe, expect, it } from "vitest";
import type { Entry, RaftNodeOptions, StateMachine } from "../../src/index.ts";
import { Group, type OverrideDependencies } from "./group.ts";

/** Simulates CPU time, and records the longest stretch of work without an event loop turn. */
class Thread {
  longestMs = 0;
  /** Manual time runs no microtasks between two turns, unless they are this far apart. */
  turnDelayMs = 0;
  #busyMs = 0;
  #turnedAt = 0;

  work(ms: number): void {
    this.#busyMs += ms;
    this.longestMs = Math.max(this.longestMs, this.#busyMs - this.#turnedAt);
  }

  /**
   * Returns dependencies that run a node on this thread. `change` overrides methods of its state
   * machine.
   */
  dependencies(
    change: (machine: StateMachine<string | null>) => Partial<StateMachine<string | null>>,
  ): OverrideDependencies {
    return ({ clock, scheduler, stateMachine }) => ({
      clock: { now: () => clock.now() + this.#busyMs, wallTime: () => clock.wallTime() },
      scheduler: {
        setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
        nextTurn: (callback) =>
          scheduler.setTimer(this.turnDelayMs, () => {
            this.#turnedAt = this.#busyMs;
            callback();
          }),
      },
      stateMachine: { apply: (commands) => stateMachine.apply(commands), ...change(stateMachine) },
    });
  }

  /** A state of 200 chunks, each of which takes 2 ms to produce or restore. */
  readonly slowState: OverrideDependencies = this.dependencies(() => ({
    snapshot: () => this.#chunks(),
    restore: async (chunks) => {
      for await (const _ of chunks) this.work(2);
    },
  }));

  async *#chunks(): AsyncGenerator<Uint8Array, void, void> {
    for (let chunk = 0; chunk < 200; chunk++) {
      this.work(2);
      yield new Uint8Array(16);
    }
  }
}

describe("a node whose dependencies all complete immediately", () => {
  it("yields to the event loop while taking and restoring a snapshot", async () => {
    const [taking, restoring] = [new Thread(), new Thread()];
    const group = new Group({
      voters: [1],
      options: { trailingEntries: 0, snapshotBytesPerSecond: 0 },
    });
    await group.start(1, {}, taking.slowState);
    const leader = await group.elect(1);
    await group.write(leader, 5);
    await group.waitFor(leader.node.snapshot());
    await group.start(2, {}, restoring.slowState);
    await group.waitFor(leader.node.addVoter(2));
    expect([taking.longestMs, restoring.longestMs]).toEqual([12, 10]);
    await group.close();
  });

  it("yields to the event loop while applying a long log from storage", async () => {
    const group = await Group.open({ voters: [1], options: { maxQueuedProposals: 100_000 } });
    const member = await group.elect(1);
    await group.write(member, 10_000);
    await member.crash();
    const thread = new Thread();
    const slowly = thread.dependencies((machine) => ({
      apply: (commands) => {
        thread.work(commands.length / 100);
        return machine.apply(commands);
      },
    }));
    await group.start(1, {}, slowly);
    await group.until(() => member.machine.get("key 9999") !== null);
    expect(thread.longestMs).toBeLessThan(25);
    await group.close();
  });
});

describe("slow commands", () => {
  /** Each command is one byte: its duration in sixteenths of a millisecond. */
  async function open({ isAsync = false, snapshotMs = 0, options = {} as RaftNodeOptions }) {
    const thread = new Thread();
    if (isAsync) thread.turnDelayMs = 2;
    const seen = { indexes: [] as number[], snapshots: 0 };
    const apply = (commands: readonly Entry[]) =>
      commands.map(({ data, index }) => {
        thread.work((data[0] as number) / 16);
        seen.indexes.push(index);
        return String(index);
      });
    const group = new Group({ voters: [1], options: { requestTimeoutMs: 1e6, ...options } });
    const dependencies = thread.dependencies(() => ({
      apply: isAsync ? async (commands) => apply(commands) : apply,
      async *snapshot() {
        seen.snapshots++;
        thread.work(snapshotMs);
        yield new Uint8Array(1);
      },
      restore: async () => undefined,
    }));
    const start = () => group.start(1, {}, dependencies);
    await start();
    const member = await group.elect(1);
    const burst = (length: number, ms: number) =>
      group.waitFor(
        Promise.all(Array.from({ length }, () => member.node.propose(Uint8Array.of(ms * 16)))),
      );
    return { group, member, thread, seen, burst, start };
  }

  it.each([false, true])("yield in a burst and in its replay (async: %s)", async (isAsync) => {
    const options = { snapshotApplyMs: 0 };
    const { group, member, thread, seen, burst, start } = await open({ isAsync, options });
    const results = [...(await burst(500, 0)), ...(await burst(300, 10))];
    expect(seen.indexes.map(String)).toEqual(results);
    expect(thread.longestMs).toBeLessThan(150);
    await member.crash();
    seen.indexes = [];
    await start();
    await group.until(() => seen.indexes.length >= 800);
    expect(seen.indexes.map(String)).toEqual(results);
    expect(thread.longestMs).toBeLessThan(400);
    await group.close();
  });

  it("trigger a snapshot however many fast ones came before", async () => {
    const { group, seen, burst } = await open({ options: { snapshotApplyMs: 100 } });
    await burst(2_000, 0);
    await burst(18, 10);
    await group.advance(10);
    expect(seen.snapshots).toBe(1);
    await group.close();
  });

  it.each([
    ["each second", {}, 380, 10, 3],
    ["less often if it is expensive", { snapshotMs: 500 }, 380, 10, 1],
    ["never without a threshold", { options: { snapshotThreshold: 0 } }, 380, 10, 0],
    ["unlike many fast ones", { options: { snapshotApplyMs: 10 } }, 2_000, 1 / 16, 0],
  ])("trigger a snapshot, %s", async (_, settings, count, ms, snapshots) => {
    const { group, seen, burst } = await open(settings);
    for (let sent = 0; sent < count; sent += 20) await burst(20, ms);
    expect(seen.snapshots).toBe(snapshots);
    await group.close();
  });
});
