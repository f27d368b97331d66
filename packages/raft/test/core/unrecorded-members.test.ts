import { expect, it } from "vitest";
import { bytes, change, group, TestCluster, TestReplica } from "./cluster.ts";

function mount(cluster: TestCluster, id: number, storageId: number): void {
  const setup = { configuration: group([1, 2]), identity: { storageId } };
  cluster.replicas.set(id, new TestReplica(id, setup));
}

/** Nodes 1 and 2 vote. Node 3 is running, and is not a member yet. */
function start(): TestCluster {
  const cluster = new TestCluster(2);
  for (const id of [1, 2, 3]) mount(cluster, id, 10 * id);
  cluster.elect(1);
  return cluster;
}

/** Commits a write with one directory of node 3, and lets another one vote for node 2. */
function campaignWithoutWrite(cluster: TestCluster): string {
  expect(cluster.at(2).status.configuration.voters).toEqual([1, 2, 3]);
  cluster.stop(2);
  cluster.tick(3);
  cluster.run(1, { proposals: [bytes("a")] });
  expect(cluster.at(1).state).toEqual(["a"]);
  cluster.stop(1);
  cluster.restart(2);
  mount(cluster, 3, 31);
  return cluster.elect(2).status.role;
}

// The counterexample of PromoteUnrecorded in tools/model/voters.pml.
it.each([false, true])("records a learner before its promotion (behind: %s)", (isBehind) => {
  const cluster = start();
  cluster.filter = (message) =>
    !(
      isBehind &&
      message.to === 3 &&
      message.type === "AppendEntries" &&
      message.prevLogIndex === 0
    );
  cluster.change(1, change("l3"));
  const { accepted } = cluster.change(1, change("v3"));
  cluster.heal();
  if (!accepted) {
    cluster.tick(3);
    cluster.change(1, change("v3"));
  }
  expect(campaignWithoutWrite(cluster)).not.toBe("leader");
});

it("rejects a new voter that is no learner, or has never responded", () => {
  const cluster = start();
  const rejection = { accepted: false, reason: expect.stringContaining("no recorded storage ID") };
  expect(cluster.change(1, change("v3"))).toMatchObject(rejection);
  cluster.stop(3);
  cluster.change(1, change("l3"));
  expect(cluster.change(1, change("v3 r2"))).toMatchObject(rejection);
});
