import { describe, expect, it } from "vitest";
import { bytes, TestCluster } from "./cluster.ts";

function createCluster(size: number, options = {}): TestCluster {
  const cluster = new TestCluster(size, options);
  cluster.tick(11);
  expect(cluster.at(1).status).toMatchObject({ role: "leader", currentTerm: 1 });
  return cluster;
}

describe("early election after a refused connection", () => {
  it.each([
    [2, 3],
    [3, 2],
  ])("elects the lowest ID without a tick if node %i notices before node %i", (first, second) => {
    const cluster = createCluster(3);
    cluster.stop(1);
    cluster.run(first, { refused: [1] });
    expect(cluster.at(second).status).toMatchObject({ leaderId: 1, currentTerm: 1 });
    cluster.run(second, { refused: [1] });
    expect(cluster.at(2).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it.each([3, 5])("does not split the vote if all survivors of %i notice at once", (size) => {
    const cluster = createCluster(size);
    cluster.stop(1);
    const survivors = [2, 3, 4, 5].slice(0, size - 1).map((id) => cluster.at(id));
    cluster.drain(survivors.flatMap((one) => [...one.step({ refused: [1] }), ...one.sync()]));
    expect(cluster.at(2).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it("waits for a better candidate that notices after a quorum has", () => {
    const cluster = createCluster(5);
    cluster.stop(1);
    for (const id of [3, 4, 5]) cluster.run(id, { refused: [1] });
    expect(cluster.at(3).status).toMatchObject({ role: "preCandidate", currentTerm: 1 });
    cluster.run(2, { refused: [1] });
    expect(cluster.at(2).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it("waits only until the next tick for a voter that is down", () => {
    const cluster = createCluster(5);
    cluster.stop(1);
    cluster.stop(2);
    for (const id of [3, 4, 5]) cluster.run(id, { refused: [1] });
    cluster.run(3, { ticks: 1 });
    expect(cluster.at(3).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it("prefers the longer log to the lower ID", () => {
    const cluster = createCluster(3);
    cluster.partition(2);
    cluster.run(1, { proposals: [bytes("a")] });
    cluster.heal();
    cluster.stop(1);
    cluster.run(3, { refused: [1] });
    cluster.run(2, { refused: [1] });
    expect(cluster.at(3).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it("repeats its request on the next tick for a voter that does not campaign", () => {
    const cluster = createCluster(3);
    cluster.stop(1);
    cluster.run(2, { enableElection: false });
    cluster.run(3, { refused: [1] });
    cluster.run(2, { refused: [1] });
    cluster.run(3, { ticks: 1 });
    expect(cluster.at(3).status).toMatchObject({ role: "leader", currentTerm: 2 });
  });

  it.each([{}, { preVote: false }, { checkQuorum: false }])(
    "keeps a healthy leader that refuses one follower, with %o",
    (options) => {
      const cluster = createCluster(3, options);
      for (let round = 0; round < 30; round++) {
        cluster.run(2, { refused: [1] });
        cluster.tick(1);
      }
      expect(cluster.at(1).status).toMatchObject({ role: "leader", currentTerm: 1 });
    },
  );

  it.each([{ leaseReads: true }, { preVote: false }, { checkQuorum: false }])(
    "is off with %o",
    (options) => {
      const cluster = createCluster(3, options);
      cluster.stop(1);
      for (const id of [2, 3]) cluster.run(id, { refused: [1] });
      for (const id of [2, 3])
        expect(cluster.at(id).status).toMatchObject({ role: "follower", leaderId: 1 });
    },
  );

  it("ignores a refusal by a node that is not the leader", () => {
    const cluster = createCluster(3);
    cluster.run(2, { refused: [3] });
    expect(cluster.at(2).status).toMatchObject({ role: "follower", leaderId: 1 });
  });
});
