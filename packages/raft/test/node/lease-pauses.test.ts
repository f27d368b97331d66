import type { Scheduler } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { catchError, drain, Group, type Member } from "./group.ts";

/**
 * Simulates a process pause that starts right after the next timer callback. Callbacks that become
 * due during the pause run in order on resume.
 */
class PausableScheduler implements Scheduler {
  readonly #inner: Scheduler;
  readonly #due: (() => void)[] = [];
  #isPauseRequested = false;
  #isPaused = false;

  constructor(inner: Scheduler) {
    this.#inner = inner;
  }

  pause(): void {
    this.#isPauseRequested = true;
  }

  resume(): void {
    this.#isPaused = false;
    for (const callback of this.#due.splice(0)) callback();
  }

  nextTurn(callback: () => void): void {
    this.#inner.nextTurn(this.#whenRunning(callback));
  }

  setTimer(delayMs: number, callback: () => void): { cancel(): void } {
    let isCancelled = false;
    const timer = this.#inner.setTimer(
      delayMs,
      this.#whenRunning(() => {
        if (isCancelled) return;
        callback();
        if (this.#isPauseRequested) this.#isPaused = true;
        this.#isPauseRequested = false;
      }),
    );
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  #whenRunning(callback: () => void): () => void {
    return () => void (this.#isPaused ? this.#due.push(callback) : callback());
  }
}

/**
 * Waits until a new leader has committed an entry that `old` lacks, then does a lease read on
 * `old`. Returns whether the read was stale.
 */
async function staleRead(group: Group, old: Member): Promise<boolean> {
  for (let waited = 0; waited < 250; waited++) {
    await group.advance(1);
    const next = [2, 3].map((id) => group.member(id)).find(({ isLeader }) => isLeader);
    if (next === undefined) group.member(3).node.campaign();
    else if (next.node.status().commitIndex > old.node.status().commitIndex) {
      const read = await group.waitFor(
        catchError(old.node.readIndex({ lease: true, timeoutMs: 5 })),
        50,
      );
      return typeof read === "number" && read < next.node.status().commitIndex;
    }
  }
  throw new Error("no leader was elected");
}

describe("a leader's lease expires before a paused follower votes for another node", () => {
  it.each([
    { maxClockDrift: 0, electionTicks: 10, pauses: false },
    { maxClockDrift: 0, electionTicks: 10, pauses: true },
    { maxClockDrift: 0.1, electionTicks: 5, pauses: true },
  ])(
    "with $electionTicks ticks and a drift of $maxClockDrift, paused: $pauses",
    async ({ pauses, ...options }) => {
      const stale: number[] = [];
      for (let offset = 0; offset < 20; offset++) {
        let follower: PausableScheduler | null = null;
        const group = await Group.open({
          options: { leaseReads: true, ...options },
          dependencies: (id, { scheduler }) => {
            if (id !== 2) return {};
            follower = new PausableScheduler(scheduler);
            return { scheduler: follower };
          },
        });
        await group.advance(150);
        const old = await group.elect(1);
        await group.write(old, 1);
        await group.advance(5 + offset);
        group.hub.cut(1, 3);
        await group.advance(60);
        // The leader's messages wait in the follower's socket during the pause.
        const process = follower as PausableScheduler | null;
        if (pauses) process?.pause();
        await group.advance(35 + (offset % 10));
        process?.resume();
        for (let turn = 0; turn < 5; turn++) {
          group.time.advance(0);
          await drain();
        }
        group.hub.cut(1, 2);
        if (await staleRead(group, old)) stale.push(offset);
        group.hub.heal();
        await group.close();
      }
      expect(stale).toEqual([]);
    },
  );
});
