import { describe, expect, it } from "vitest";
import { createMembers, kinds } from "./either-kind.ts";

const contested = {
  code: "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH",
  message: expect.stringMatching(/node [23] belongs to another cluster/),
};

it.each(kinds)("a new single node of %s can write as soon as it has started", async (kind) => {
  const { world, run, node, start } = createMembers(kind);
  await start(1, [1]);
  await world.runUntil(() => node(1).isLeader(), { withinMs: 50 });
  expect(await run(node(1).increment())).toBe(1);
});

describe.each(kinds)("a founder of %s that is rebuilt with its list of one", (kind) => {
  async function wipeFounder() {
    const cluster = createMembers(kind);
    for (const id of [1, 2, 3]) await cluster.start(id);
    expect(await cluster.write()).toEqual([1]);
    cluster.wipe(1);
    await cluster.world.runFor(10_000);
    return cluster;
  }

  /** Lets node 1 create a second cluster behind a partition, and acknowledge a write. */
  async function createSecondCluster() {
    const cluster = await wipeFounder();
    const { world, run, node, start } = cluster;
    const partition = world.network.isolate("n1");
    await start(1, [1]);
    await world.runUntil(() => node(1).isLeader());
    expect(await run(node(1).increment())).toBe(1);
    return { ...cluster, partition };
  }

  it.each([0, 10_000])("creates no cluster, even if it is paused for %i ms", async (pauseMs) => {
    const { world, settings, node, start, findLeaders, write } = await wipeFounder();
    let pauses = 0;
    settings.onInfo = (message) => {
      if (!message.startsWith("Listening for an existing cluster")) return;
      pauses++;
      // Timers that are due together fire in any order, so the pause sets the second one.
      world.scheduler().setTimer(0, () => {
        world.process("n1").pause();
        world.scheduler().setTimer(pauseMs, () => world.process("n1").resume());
      });
    };
    await start(1, [1]);
    expect(pauses).toBe(1);
    await world.runUntil(() => node(1).isLeader() || node(1).isStopped());
    expect(node(1).isLeader()).toBe(false);
    expect(await findLeaders()).not.toContain(1);
    await start(1);
    expect(await write()).toEqual([2]);
    await world.runUntil(() => !node(1).isRecovering());
  });

  it.each([false, true])("stops for good at a contact (restarted: %s)", async (restarts) => {
    const { world, node, start, partition, wipe, write } = await createSecondCluster();
    if (restarts) await start(1, [1]);
    await world.runFor(30_000);
    partition.heal();
    await world.runUntil(() => node(1).isStopped());
    await world.runFor(100);
    for (const listed of [[1], [1, 2, 3]])
      await expect(start(1, listed)).rejects.toMatchObject(contested);
    wipe(1);
    await start(1);
    expect(await write()).toEqual([2]);
  });

  it("keeps the new cluster's writes after a forced recovery", async () => {
    const { world, node, start, partition, crash, recover, write } = await createSecondCluster();
    partition.heal();
    await world.runUntil(() => node(1).isStopped());
    await world.runFor(100);
    for (const id of [2, 3]) crash(id);
    await recover(1);
    await start(1, [1]);
    expect(await write()).toEqual([2]);
  });

  it("only reports a contact after its first minute, also after a restart", async () => {
    const { world, run, node, start, partition } = await createSecondCluster();
    await world.runFor(61_000);
    await start(1, [1]);
    partition.heal();
    await world.runUntil(() => node(1).seesOtherCluster() && node(1).isLeader());
    await world.runFor(1_000);
    expect(await run(node(1).increment())).toBe(2);
  });
});
