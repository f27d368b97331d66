import { getAddress } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import type { Node } from "../../src/index.js";
import { startFileCluster } from "./failing-cluster.js";

const content = Buffer.alloc(100, 7);
const read = async (node: Node, name: string) =>
  Buffer.concat(await (await node.files.open(name)).toArray());

it("keeps a file whose content was just deleted under another name", async () => {
  const { run, world, leader, listCopies } = await startFileCluster(new Set());
  await run(leader.files.put("a", content));
  await run(Promise.all([leader.files.delete("a"), leader.files.put("b", content)]));
  await world.runFor(3_000);
  expect(await run(read(leader, "b"))).toEqual(content);
  expect([1, 2, 3].map((id) => listCopies(id).length)).toEqual([1, 1, 1]);
});

it("does not count a learner or a minority", async () => {
  const { run, leader, startFourth } = await startFileCluster(new Set([2, 3]));
  await startFourth(true);
  await run(leader.addLearner(4, getAddress(4)));
  await expect(run(leader.files.put("a", content))).rejects.toMatchObject({ outcome: "failed" });
  expect(await run(leader.files.list())).toEqual([]);
});

it("counts the voters of a change that its node applies together with the stage", async () => {
  const { run, world, sleep, node, leader } = await startFileCluster(new Set([4, 5]), 5);
  // Node 3 still lists five voters, of which 1 to 3 would be a majority.
  world.network.configureLink("n1", "n3", { minDelayMs: 150 });
  await run(leader.demote(2));
  expect(
    node(3)
      .membership()
      .find(({ id }) => id === 2)?.membership,
  ).toBe("voter");
  const put = node(3).files.put("a", content);
  await expect(run(Promise.all([put, sleep(1)]))).rejects.toMatchObject({ outcome: "failed" });
});

it.each([
  ["restarts", 5_000],
  ["never returns", 35_000],
])("drops a staged file whose node %s", async (how, durationMs) => {
  const { world, crash, start, node, leader, listCopies } = await startFileCluster(new Set([2, 3]));
  node(3)
    .files.put("a", content)
    .catch(() => undefined);
  await world.runUntil(() => listCopies(1).length === 1);
  crash(3);
  if (how === "restarts") await start(3);
  await world.runFor(durationMs);
  expect(listCopies(1)).toEqual([]);
  expect(node(2).status().files).toMatchObject({ missingCount: 0, isComplete: true });
  expect(leader.status().files?.count).toBe(0);
});

it.each([1, 3])("keeps a staged file of node %i for as long as its put runs", async (id) => {
  const failing = new Set([2, 3]);
  const { run, world, node } = await startFileCluster(failing);
  const put = node(id).files.put("a", content, { timeoutMs: 60_000 });
  await world.runFor(40_000);
  failing.clear();
  await run(put);
  expect(await run(read(node(2), "a"))).toEqual(content);
});

it("keeps the copies while a member rebuilds its catalog from the log", async () => {
  const failing = new Set<number>();
  const { run, world, crash, tamper, start, leader, listCopies } = await startFileCluster(failing);
  for (let at = 0; at < 20; at++) await run(leader.files.put(`${at}`, content));
  await world.runFor(100);
  crash(3);
  tamper(3, (image) => {
    for (const path of image.keys()) if (path.includes("/log/")) image.delete(path);
  });
  // It could not fetch them again, and receives the log slowly.
  failing.add(3);
  world.network.configureLink("n1", "n3", { minDelayMs: 100 });
  await start(3);
  await world.runFor(20_000);
  expect(listCopies(3)).toHaveLength(20);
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
