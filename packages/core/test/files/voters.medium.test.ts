import { getAddress } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { VoterGuard } from "../../src/cluster/membership/voter-guard.ts";
import type { Node } from "../../src/index.ts";
import { StageGate } from "../../src/replication/stage-gate.ts";
import { startFileCluster } from "./failing-cluster.ts";

/** Too large for the log, so that a put stages it. */
const content = Buffer.alloc(140_000, 7);
const timeout = { code: "OCTOPII_TIMEOUT", outcome: "failed" };

it.each<[string, (node: Node) => Promise<void>, number[]]>([
  ["addVoter", (node) => node.addVoter(4, getAddress(4)), [1, 2, 3, 4]],
  [
    "promote",
    (node) => node.addLearner(4, getAddress(4)).then(() => node.promote(4)),
    [1, 2, 3, 4],
  ],
  ["replaceMember", (node) => node.replaceMember(2, 4, getAddress(4)), [1, 3, 4]],
  ["demote", (node) => node.demote(2), [1, 3]],
  ["remove", (node) => node.remove(2), [1, 3]],
])("delays %s until a majority of the new voters holds every file", async (_, change, voters) => {
  const failing = new Set([3, 4]);
  const { run, world, node, leader, listVoters, startFourth } = await startFileCluster(failing);
  await run(leader.files.put("a", content));
  await startFourth(true);
  await expect(run(change(node(3)))).rejects.toMatchObject({
    ...timeout,
    message: expect.stringContaining("must hold every file"),
  });
  expect(listVoters()).toEqual([1, 2, 3]);
  failing.clear();
  await world.runFor(10_000);
  await run(change(node(3)));
  expect(listVoters()).toEqual(voters);
});

it("delays autoPromote too, and accepts puts meanwhile", async () => {
  const failing = new Set([3, 4]);
  const members = [1, 2, 3, 4].map((id) => ({ id, address: getAddress(id) }));
  const { run, world, startNode, agreeOnLeader, node, startFourth } =
    await startFileCluster(failing);
  for (const id of [1, 2, 3]) await startNode(id, { options: { autoPromote: true, members } });
  await agreeOnLeader();
  await run(node(1).files.put("a", content));
  const fourth = await startFourth(getAddress(1));
  const getMembership = () => fourth.membership().find(({ id }) => id === 4)?.membership;
  await world.runFor(5_000);
  await run(node(1).files.put("b", content));
  expect(getMembership()).toBe("learner");
  failing.clear();
  await world.runUntil(() => getMembership() === "voter");
});

it("removes a member that lacks a file, also while it is down", async () => {
  const { run, crash, leader, listVoters } = await startFileCluster(new Set([3]));
  await run(leader.files.put("a", content));
  crash(3);
  await run(leader.remove(3));
  expect(listVoters()).toEqual([1, 2]);
});

it("checks a change against the voters that a concurrent one leaves", async () => {
  const { run, world, leader, listVoters } = await startFileCluster(new Set([4]), 4);
  await run(leader.files.put("a", content));
  for (const host of ["n2", "n3", "n4"])
    world.network.configureLink(host, "n1", { minDelayMs: 20 });
  const results = await run(Promise.allSettled([leader.remove(2), leader.remove(3)]));
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: timeout },
  ]);
  expect(listVoters()).toHaveLength(3);
});

it.each([-10, -2, 0, 2, 20])(
  "acknowledges no put on the old voters that starts %i ms after a change",
  async (delayMs) => {
    const { run, world, sleep, leader } = await startFileCluster(new Set([3]));
    // Raft delays the change until node 3 has responded, which leaves time for a whole put.
    world.network.configureLink("n3", "n1", { minDelayMs: 80 });
    const results = await run(
      Promise.allSettled([
        sleep(Math.max(0, -delayMs)).then(() => leader.remove(2)),
        sleep(Math.max(0, delayMs)).then(() => leader.files.put("a", content)),
      ]),
    );
    expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  },
);

it("counts no entry of a small file as a copy for a change of voters", async () => {
  const failing = new Set([3]);
  const { run, leader } = await startFileCluster(failing);
  await run(leader.files.put("a", Buffer.from("small")));
  await expect(run(leader.remove(2))).rejects.toMatchObject(timeout);
  failing.clear();
  await run(leader.remove(2, { timeoutMs: 10_000 }));
});

it("names a file that no member has, and accepts the change once it is deleted", async () => {
  const cluster = await startFileCluster(new Set());
  const { run, world, node } = cluster;
  await run(node(1).files.put("photos/7", content));
  cluster.crash(1, 2, 3);
  for (const id of [1, 2, 3])
    cluster.tamper(id, (image) => {
      for (const path of image.keys()) if (path.includes("/blobs/")) image.delete(path);
    });
  await cluster.start();
  await world.runFor(5_000);
  await expect(run(node(1).remove(3))).rejects.toMatchObject({
    code: "OCTOPII_CORE_CHANGE_REJECTED",
    message: expect.stringContaining("no member has the file 'photos/7'. Put it again or delete"),
  });
  await run(node(1).files.delete("photos/7"));
  await run(node(1).remove(3));
});

/** Removes node 3 on a new leader whose last entry, perhaps a stage, is not committed yet. */
function removeOnNewLeader(onSleep: (status: Record<string, unknown>) => void) {
  const status = {
    ...{ role: "leader", currentTerm: 2, configuration: { voters: [1, 2, 3] } },
    ...{ lastIndex: 9, commitIndex: 8, appliedIndex: 8 },
  };
  const catalog = { index: 0 };
  const holdsAll = vi.fn(async () => true);
  const sleep = async () => {
    Object.assign(status, { commitIndex: 9, appliedIndex: 9 });
    catalog.index = 9;
    onSleep(status);
  };
  const raft = { status: () => status, stoppedBy: null };
  const guard = new VoterGuard(
    {
      config: { requestTimeoutMs: 1_000 },
      clock: { now: () => 0 },
      group: { raft, stageGate: new StageGate(), stateMachine: { files: catalog } },
      retryTimers: { sleep },
    } as never,
    { holdsAll, status: () => undefined } as never,
  );
  return { holdsAll, done: guard.run({ removed: 3 }, { timeoutMs: 1_000 }, (wait) => wait()) };
}

it("checks the files up to the end of the leader's log", async () => {
  const { holdsAll, done } = removeOnNewLeader(() => undefined);
  await done;
  expect(holdsAll).toHaveBeenCalledWith(2, 9, expect.anything());
});

it("gives up if another leader may have staged a file meanwhile", async () => {
  const { done } = removeOnNewLeader((status) => Object.assign(status, { currentTerm: 4 }));
  await expect(done).rejects.toMatchObject({ code: "OCTOPII_UNAVAILABLE", outcome: "failed" });
});
