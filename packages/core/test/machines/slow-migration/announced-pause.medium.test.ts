import { runContained } from "@octopii/machine-common";
import { type ClusterSettings, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { SessionTable } from "../../../src/replication/session-table.ts";
import { defineBank } from "./bank.ts";

const old = defineBank(1);
const ids = Array.from({ length: 500 }, (_, id) => id);

async function startBank(settings?: ClusterSettings) {
  const cluster = await startCluster(old.create, settings);
  const { run, node, world } = cluster;
  for (let at = 0; at < ids.length; at += 50)
    await run(old.client(node(1)).open(ids.slice(at, at + 50)));
  const migrators: number[] = [];
  /** Deploys version 2 with a trial that takes 5 s by the node's clock, and so a pause of 15 s. */
  async function upgrade(id: number, onRealRun?: (id: number) => void) {
    await run(node(id).close());
    let offsetMs = 0;
    const clock = {
      now: () => cluster.getProcess(id).clock.now() + offsetMs,
      wallTime: () => cluster.getProcess(id).clock.wallTime(),
    };
    const bank = defineBank(2, () => {
      const isReal = offsetMs > 0;
      offsetMs = 5_000;
      if (isReal) migrators.push(id);
      if (isReal) onRealRun?.(id);
    });
    const options = { requestTimeoutMs: 10_000 };
    await cluster.startNode(id, { application: bank.create, options, dependencies: { clock } });
    await world.runUntil(() => offsetMs > 0);
  }
  async function beginMigration(onRealRun?: (id: number) => void) {
    for (const id of [1, 2]) await upgrade(id, onRealRun);
    await world.runUntil(() => migrators.length > 0);
  }
  /** Silences the leader, and returns the time until another node leads. */
  async function measureFailover(): Promise<number> {
    const lost = cluster.leader();
    const { clock } = cluster.getProcess(3);
    const startedAt = clock.now();
    cluster.isolateLeader();
    await world.runUntil(() => cluster.nodes.some((one) => one !== lost && one.isLeader));
    return clock.now() - startedAt;
  }
  const getVersion = () => run(old.client(node(3)).getVersion(undefined, { timeoutMs: 30_000 }));
  return { ...cluster, migrators, upgrade, beginMigration, measureFailover, getVersion };
}

it("keeps a leader that is silent during its migration, and raises no alarm", async () => {
  const bank = await startBank();
  await bank.beginMigration();
  const leader = bank.leader();
  const { term } = leader.status();
  bank.getProcess(leader.id).pause();
  await bank.world.runFor(7_000);
  bank.getProcess(leader.id).resume();
  expect(await bank.getVersion()).toBe(2);
  expect([bank.migrators, leader.status().term]).toEqual([[leader.id], term]);
  expect(JSON.stringify(bank.events)).not.toMatch(/deployStuck|stalled/);
});

it("replaces a leader that stays silent once its pause has expired", async () => {
  const bank = await startBank();
  await bank.beginMigration();
  const failoverMs = await bank.measureFailover();
  expect(failoverMs).toBeGreaterThan(14_000);
  expect(failoverMs).toBeLessThan(20_000);
  expect(await bank.getVersion()).toBe(1);
});

it("bounds the pause by the receiver's own requestTimeoutMs", async () => {
  const bank = await startBank({ options: { requestTimeoutMs: 500 } });
  await bank.beginMigration();
  const { id } = bank.leader();
  bank.isolateLeader();
  await bank.world.runFor(8_000);
  expect([bank.node(3 - id).leader, bank.node(3).leader]).toEqual([id, null]);
});

it("ends the pause once the migration is applied", async () => {
  const bank = await startBank();
  await bank.beginMigration();
  await bank.world.runFor(500);
  expect(await bank.measureFailover()).toBeLessThan(5_000);
  expect(await bank.getVersion()).toBe(2);
});

it("ends the pause if the migration throws, although the leader keeps polling", async () => {
  const bank = await startBank();
  await bank.beginMigration(() => {
    // Without a node to hand over to, the leader stays, and a new term cannot end the pause.
    bank.node(3).setElectionEnabled(false);
    throw new Error("The real run fails");
  });
  await bank.world.runFor(3_000);
  expect(bank.migrators).toEqual([bank.leader().id]);
  expect(await bank.measureFailover()).toBeLessThan(5_000);
});

it.each(["leader", "follower"])("drops the result if the new %s is closing", async (role) => {
  // The node stays connected while it closes, so the leader's second poll reaches it.
  const bank = await startBank({
    dependencies: { beforeClose: (): Promise<void> => bank.sleep(500) },
  });
  await bank.beginMigration((id) => void bank.node(role === "leader" ? id : 3 - id).close());
  // An earlier query could read version 1 although the result is about to be committed.
  await bank.world.runFor(3_000);
  expect(await bank.getVersion()).toBe(1);
});

it("keeps a node unready after a slow trial until it has caught up again", async () => {
  const bank = await startBank();
  await bank.upgrade(1);
  for (const id of [2, 3]) bank.getProcess(id).pause();
  await bank.world.runFor(3_000);
  expect(bank.node(1).status().cannotUseState).toBe(true);
  for (const id of [2, 3]) bank.getProcess(id).resume();
  await bank.world.runFor(3_000);
  expect(bank.node(1).status().cannotUseState).toBeUndefined();
});

it("raises no alarm while the other voter of the new version may still run its trial", async () => {
  const bank = await startBank();
  await bank.upgrade(1);
  await bank.run(bank.node(2).close());
  bank.node(3).setElectionEnabled(false);
  if (!bank.node(1).isLeader) await bank.run(bank.node(3).transferLeadership(1));
  await bank.world.runFor(12_000);
  expect(bank.node(1).status().alarms).toEqual([]);
  await bank.world.runFor(18_000);
  expect(JSON.stringify(bank.node(1).status().alarms)).toContain("node 2 does not respond");
});

it("raises the alarm if the migration has run but cannot be committed", async () => {
  const bank = await startBank();
  await bank.beginMigration((id) => {
    for (const follower of [3 - id, 3]) bank.getProcess(follower).disk.stall(40_000);
  });
  const leader = bank.leader();
  await bank.world.runFor(30_000);
  const alarm = { type: "deployStuck", message: expect.stringContaining("cannot commit it") };
  expect(leader.isLeader).toBe(true);
  expect(leader.status().alarms).toContainEqual(expect.objectContaining(alarm));
  await bank.world.runFor(12_000);
  expect([await bank.getVersion(), leader.status().alarms]).toEqual([2, []]);
});

it("keeps the result if a command of an expired session fails during the second poll", async () => {
  const bank = await startBank();
  await bank.beginMigration((id) => {
    if (bank.migrators.length === 1) bank.getProcess(3 - id).pause();
  });
  const leader = bank.leader();
  const open = vi.spyOn(SessionTable.prototype, "open").mockReturnValue(1);
  const session = await bank.run(leader.openSession());
  open.mockRestore();
  const call = old.client(session).open([1], { retry: false });
  await expect(bank.run(call)).rejects.toMatchObject({ outcome: "failed" });
  expect(session.id).not.toBe(1);
  bank.getProcess(3 - leader.id).resume();
  await bank.world.runFor(3_000);
  expect([await bank.getVersion(), bank.migrators]).toEqual([2, [leader.id]]);
});

it.each([
  ["did not finish within 300 ms", { requestTimeoutMs: 100 }, Infinity],
  ["exceeds maxEntryBytes", { maxEntryBytes: 4_096 }, 0],
])("stops at the first node if the migration %s", async (cause, options, blockMs) => {
  const bank = await startBank();
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
  const application = defineBank(2, block).create;
  const node = await bank.startNode(1, { application, options, dependencies: { runContained } });
  await bank.world.runFor(8_000);
  const { alarms, cannotUseState } = node.status();
  const message = expect.stringMatching(`${cause}.*Convert a large map`);
  expect(alarms).toMatchObject([{ type: "deployStuck", message }]);
  expect([cannotUseState, await bank.getVersion()]).toEqual([true, 1]);
});
