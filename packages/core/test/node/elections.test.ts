import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { keyValueStore } from "../../src/index.ts";

describe("a node with elections disabled", () => {
  it("does not campaign, but votes and accepts a leadership transfer", async () => {
    const { world, nodes, leader, follower } = await startCluster(keyValueStore, { seed: 94 });
    const first = leader();
    const nonCandidate = follower();
    nonCandidate.setElectionEnabled(false);
    await world.runUntilSettled(first.close());
    const others = nodes.filter((node) => node !== first);
    await world.runUntil(() => others.some(({ isLeader }) => isLeader));
    expect(nonCandidate.isLeader).toBe(false);
    expect(nonCandidate.status().votedFor).toBe(leader().id);
    await world.runUntilSettled(leader().transferLeadership(nonCandidate.id));
    expect(nonCandidate.isLeader).toBe(true);
  });

  it("leaves the cluster without a leader until elections are enabled again", async () => {
    const { world, leader, nodes } = await startCluster(keyValueStore, { seed: 95 });
    const first = leader();
    const others = nodes.filter((node) => node !== first);
    for (const node of others) node.setElectionEnabled(false);
    await world.runUntilSettled(first.close());
    await world.runFor(10_000);
    expect(others.map(({ leader: known }) => known)).toEqual([null, null]);
    others[0]?.setElectionEnabled(true);
    await world.runUntil(() => others[0]?.isLeader === true);
  });
});
