import { getAddress } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { startFileCluster } from "./failing-cluster.ts";

/** Too large for the log, so that a put stages it. */
const content = Buffer.alloc(140_000, 7);

it("does not count a learner or a minority", async () => {
  const { run, leader, startFourth } = await startFileCluster(new Set([2, 3]));
  await startFourth(true);
  await run(leader.addLearner(4, getAddress(4)));
  await expect(run(leader.files.put("a", content))).rejects.toMatchObject({ outcome: "failed" });
  expect(await run(leader.files.list())).toEqual([]);
});

it("counts the voters of a change that its node applies together with the stage", async () => {
  const { run, world, node, leader } = await startFileCluster(new Set([4, 5]), 5);
  // Node 3 still lists five voters, of which 1 to 3 would be a majority.
  world.network.configureLink("n1", "n3", { minDelayMs: 150 });
  await run(leader.demote(2));
  expect(
    node(3)
      .membership()
      .find(({ id }) => id === 2)?.membership,
  ).toBe("voter");
  const put = node(3).files.put("a", content);
  await expect(run(put)).rejects.toMatchObject({ outcome: "failed" });
});

it("is incomplete after a lost disk until it holds a file that was only staged then", async () => {
  const failing = new Set([3, 4, 5]);
  const { run, world, wipe, start, node, leader, listCopies } = await startFileCluster(failing, 5);
  const put = leader.files.put("a", content, { timeoutMs: 60_000 });
  await world.runUntil(() => listCopies(2).length === 1);
  await world.runFor(100);
  wipe(2);
  failing.add(2);
  await start(2);
  await world.runFor(5_000);
  expect(node(2).status()).toMatchObject({ isRecovering: false, files: { isComplete: false } });
  // The put still counts the lost copy.
  failing.delete(3);
  await run(put);
  expect(node(2).status().files?.isComplete).toBe(false);
  failing.delete(2);
  await world.runUntil(() => node(2).status().files?.isComplete === true);
  expect(listCopies(2)).toHaveLength(1);
});

it("is incomplete after a restart until the leader has confirmed its log", async () => {
  const { run, world, crash, start, node, leader } = await startFileCluster(new Set());
  await run(leader.files.put("a", content));
  await world.runFor(2_000);
  crash(3);
  await run(leader.files.put("b", content));
  world.network.isolate("n3");
  await start(3);
  await world.runFor(3_000);
  expect(node(3).status().files).toMatchObject({ missingCount: 0, isComplete: false });
});
