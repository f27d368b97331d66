import { setTimeout as sleep } from "node:timers/promises";
import type { Store, StoreError } from "@octopii/store";
import type { loadStore } from "./load-store.ts";
import { time, waitFor } from "./timing.ts";

type LoadStore = Store<typeof loadStore>;

const commandMs = 2;
/** The loads, as multiples of the capacity. Each follows the previous one without a pause. */
export const factors: readonly number[] = [1, 3, 10];

export interface ExcessLoad {
  /**
   * An open loop makes calls at a fixed rate. A closed loop has one caller for each call that the
   * open loop makes in a second, and each calls again at once, also after an error.
   */
  readonly loop: "open" | "closed";
  /** The commands that the leader can run in a second. */
  readonly capacity: number;
  /** The duration of each load. */
  readonly durationMs: number;
}

interface ExcessResult {
  /** The commands that were completed during each load, as a share of the capacity. */
  readonly shares: number[];
  readonly unknown: number;
  readonly slowestRefusalMs: number;
  readonly recoveryMs: number;
}

/**
 * Returns the commands per second that the leader runs for a pool that is too small to be refused.
 * It is the best of three rounds, because a low figure would make every goal easier.
 */
export async function measureCapacity({ commands }: LoadStore): Promise<number> {
  const [callers, callsEach] = [200, 5];
  const work = async (_: unknown, index: number): Promise<void> => {
    // The callers of a single batch would leave the leader idle during each commit.
    await sleep(index);
    for (let left = callsEach; left > 0; left--) await commands.compute(commandMs);
  };
  const runRound = () => time(() => Promise.all(Array.from({ length: callers }, work)));
  const ms = Math.min(await runRound(), await runRound(), await runRound());
  return (1_000 * callers * callsEach) / ms;
}

/** Returns the milliseconds until a cheap command succeeds promptly. */
export function measureRecovery({ commands }: LoadStore): Promise<number> {
  const isPrompt = async () => (await time(() => commands.put([0]).catch(() => sleep(100)))) < 50;
  return time(() => waitFor(isPrompt));
}

/** Sends each of the {@link factors} times the capacity. Resolves when all calls have ended. */
export async function sendExcess(
  store: LoadStore,
  { loop, capacity, durationMs }: ExcessLoad,
): Promise<ExcessResult> {
  const shares: number[] = [];
  let [pending, completed, unknown, slowestRefusalMs] = [0, 0, 0, 0];
  let isRepeating = loop === "closed";
  const call = async (): Promise<void> => {
    pending++;
    do {
      const startedAt = performance.now();
      try {
        await store.commands.compute(commandMs);
        completed++;
      } catch (error) {
        if ((error as StoreError).outcome !== "failed") unknown++;
        else slowestRefusalMs = Math.max(slowestRefusalMs, performance.now() - startedAt);
      }
    } while (isRepeating);
    pending--;
  };
  for (const factor of factors) {
    const [startedAt, completedBefore] = [performance.now(), completed];
    const getSeconds = () => (performance.now() - startedAt) / 1_000;
    for (let sent = 0; 1_000 * getSeconds() < durationMs; await sleep(5)) {
      if (loop === "closed") while (pending < factor * capacity) void call();
      // A timer that is late in a busy process must not lower the rate.
      else for (const due = factor * capacity * getSeconds(); sent < due; sent++) void call();
    }
    shares.push((completed - completedBefore) / (capacity * getSeconds()));
  }
  isRepeating = false;
  const recoveryMs = await measureRecovery(store);
  await waitFor(async () => pending === 0);
  return { shares, unknown, slowestRefusalMs, recoveryMs };
}
