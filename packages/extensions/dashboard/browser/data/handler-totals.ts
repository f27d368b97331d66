import type { HandlerStats as Stats } from "@octopii/store/admin";

export type Totals = NonNullable<Stats["nodes"][number]["handlers"]>[number];

export const getId = ({ kind, name }: Totals): string => `${kind} ${name}`;

function combine(a: Totals, b: Totals, sign: 1 | -1): Totals {
  return {
    ...a,
    calls: a.calls + sign * b.calls,
    errors: a.errors + sign * b.errors,
    rejections: a.rejections + sign * b.rejections,
    durationMs: a.durationMs + sign * b.durationMs,
    buckets: a.buckets.map((count, index) => count + sign * (b.buckets[index] ?? 0)),
  };
}

/** Returns the sum for each handler. */
export function sumByHandler(all: readonly Totals[]): Totals[] {
  const sums = new Map<string, Totals>();
  for (const totals of all) {
    const sum = sums.get(getId(totals));
    sums.set(getId(totals), sum === undefined ? totals : combine(sum, totals, 1));
  }
  return [...sums.values()];
}

/** Returns the calls between two polls, on the nodes that responded to both. */
export function subtract(now: Stats, before: Stats): Totals[] {
  return now.nodes.flatMap(({ id, handlers = [] }) => {
    const earlier = before.nodes.find((node) => node.id === id)?.handlers;
    if (earlier === undefined) return [];
    const byId = new Map(earlier.map((totals) => [getId(totals), totals]));
    return handlers.flatMap((totals) => {
      const old = byId.get(getId(totals));
      // A restart resets the totals.
      if (old === undefined || old.calls > totals.calls) return totals;
      return old.calls === totals.calls ? [] : combine(totals, old, -1);
    });
  });
}

/** Returns the upper bound of the bucket that has the quantile, or Infinity for the last one. */
export function getQuantileMs(totals: Totals, boundsMs: readonly number[], share: number): number {
  let rest = share * totals.buckets.reduce((sum, count) => sum + count, 0);
  const index = totals.buckets.findIndex((count) => {
    rest -= count;
    return rest <= 0;
  });
  return boundsMs[index] ?? Number.POSITIVE_INFINITY;
}
