import { defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import type { TraceRecord } from "@octopii/testing";
import { expect, it } from "vitest";
import { defineCounter } from "./remote/support.ts";

/**
 * Events per second. Each wakes the process, which is most of an idle node's CPU time. The leader
 * ticks and receives a response from each follower ten times a second. Every member receives two
 * reports and reads the free space once a second, and followers ping each other. A follower
 * runs its periodic checks when a heartbeat arrives. Its budgets allow for the worst phase of those
 * pings.
 */
const budgets = {
  leader: { timer: 11.5, disk: 1.5, net: 23 },
  follower: { timer: 5.5, disk: 1.5, net: 19 },
};

it("keeps the timers, file operations and messages of an idle cluster within budget", async () => {
  let records: TraceRecord[] = [];
  const { world, nodes } = await startCluster(defineCounter(), {
    options: defaultTiming,
    simulation: { transport: {}, traceSink: (record) => void records.push(record) },
  });
  await world.runFor(15_000);
  records = [];
  await world.runFor(60_000);
  for (const node of nodes) {
    const own = records.filter((record) => record.node === `n${node.cluster.id}`);
    for (const [prefix, budget] of Object.entries(
      node.isExecuting ? budgets.leader : budgets.follower,
    )) {
      const perSecond = own.filter(({ kind }) => kind.startsWith(prefix)).length / 60;
      expect(perSecond, prefix).toBeGreaterThan(0);
      expect(perSecond, prefix).toBeLessThanOrEqual(budget);
    }
  }
});
