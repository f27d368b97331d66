import { describe, expect, it } from "vitest";
import type { StateMachine } from "../../src/index.js";
import { Group, type OverrideDependencies } from "./group.js";

/** Simulates CPU time, and records the longest stretch of work without an event loop turn. */
class Thread {
  longestMs = 0;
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
          scheduler.nextTurn(() => {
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
