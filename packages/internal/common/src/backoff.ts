import type { Random } from "@octopii/interfaces";

/**
 * Returns the delay of an exponential backoff: `firstMs`, doubled for each earlier retry, and at
 * most `maxMs`.
 */
export function getBackoffMs(retries: number, firstMs: number, maxMs: number = Infinity): number {
  return Math.min(firstMs * 2 ** retries, maxMs);
}

/** Removes up to half of a delay at random, so that callers that failed together retry apart. */
export function addJitter(delayMs: number, random: Random): number {
  return Math.ceil(delayMs * (1 - random.uint32() / 2 ** 33));
}
