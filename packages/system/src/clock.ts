import type { Clock } from "@octopii/interfaces";

/** The monotonic and wall clocks of the process. */
export const systemClock: Clock = {
  now: () => performance.now(),
  wallTime: () => Date.now(),
};
