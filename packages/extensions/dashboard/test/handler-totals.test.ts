import { expect, it } from "vitest";
import {
  getQuantileMs,
  subtract,
  sumByHandler,
  type Totals,
} from "../browser/data/handler-totals.ts";

const boundsMs = [1, 10];
const totals = (calls: number): Totals => ({
  ...{ kind: "command", name: "pay", calls, errors: 0, rejections: 0 },
  ...{ durationMs: 2 * calls, buckets: [0, calls, 0] },
});
/** Creates the statistics of one node for each count. Undefined is a node that did not respond. */
const stats = (...counts: (number | undefined)[]) => ({
  boundsMs,
  nodes: counts.map((calls, id) => ({
    id,
    handlers: calls === undefined ? undefined : [totals(calls)],
  })),
});

it("counts the calls between two polls across a restart and an outage", () => {
  const calls = subtract(stats(15, 3, 900, undefined), stats(10, 100, undefined, 7));
  expect(sumByHandler(calls)).toEqual([totals(5 + 3)]);
});

it("reports a quantile as the upper bound of its bucket", () => {
  const mixed = { ...totals(100), buckets: [50, 48, 2] };
  const quantiles = [0.5, 0.51, 0.99].map((share) => getQuantileMs(mixed, boundsMs, share));
  expect(quantiles).toEqual([1, 10, Infinity]);
});
