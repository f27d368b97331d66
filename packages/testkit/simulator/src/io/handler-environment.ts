import { listMonotonicClocks, listRandomSources, listWallClocks } from "@octopii/machine-common";
import type { SeededRandom } from "@octopii/testing";
import { replaceExports } from "./other-environments.ts";

/** The clock and the random numbers that the handlers of a typed machine see in a test. */
export interface HandlerEnvironment {
  /** Milliseconds since the Unix epoch. */
  readonly wallTime: number;
  readonly random: SeededRandom;
}

/** Runs synchronous `work` with the global clocks and random sources replaced. */
export function withEnvironment<T>({ wallTime, random }: HandlerEnvironment, work: () => T): T {
  const undo = replaceExports([
    ...listWallClocks(() => Math.floor(wallTime)),
    ...listMonotonicClocks(wallTime),
    ...listRandomSources((size) => random.bytes(size)),
  ]);
  try {
    return work();
  } finally {
    undo();
  }
}
