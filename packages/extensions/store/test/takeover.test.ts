import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it, vi } from "vitest";
import { defineCounter } from "./remote/support.ts";

it("proposes a new leader's first transaction without a round trip after a handover", async () => {
  const { run, leader, follower } = await startCluster(defineCounter(), {
    options: { worker: false },
  });
  const [previous, next] = [leader(), follower()];
  await run(previous.commands.add({ by: 1 }));
  await run(next.cluster.query(new Uint8Array(0)));
  const { lastIndex } = next.cluster.status();
  const barrier = vi.spyOn(next.cluster, "query");
  await run(previous.cluster.transferLeadership(next.cluster.id));
  expect(await run(next.commands.add({ by: 1 }))).toBe(2);
  expect(barrier).not.toHaveBeenCalled();
  // The first entry of the term, the new leader's transaction, and the command.
  expect(next.cluster.status().lastIndex - lastIndex).toBe(3);
});
