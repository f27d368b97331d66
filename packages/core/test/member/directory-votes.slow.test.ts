import { getAddress } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createMembers, kinds } from "./either-kind.ts";

/** The machine that runs a second process as node 3. */
const other = 9;

describe.each(kinds)("the vote of a directory under %s", (kind) => {
  /** Starts a cluster that has one write, and is led by node 1. */
  async function startCluster(ids = [1, 2, 3]) {
    const members = createMembers(kind);
    const { world, run, node, start, findLeaders, write } = members;
    async function lead(id: number): Promise<void> {
      const [leader = id] = await findLeaders();
      if (leader !== id) await run(node(leader).transfer(id));
    }
    /** Restarts a node without its volume, and returns a function that restarts it with it. */
    async function unmount(id: number): Promise<() => Promise<void>> {
      members.crash(id);
      const image = members.disk(id).durableImage();
      members.wipe(id);
      await start(id);
      return () => {
        members.crash(id);
        members.disk(id).restore(image);
        return start(id);
      };
    }
    const split = (left: number[], right: number[]) =>
      world.network.partition(
        left.map((id) => `n${id}`),
        right.map((id) => `n${id}`),
      );
    for (const id of ids) await start(id, ids);
    await lead(1);
    expect(await write()).toEqual([1]);
    return { ...members, lead, unmount, split };
  }

  it("stays with two volumes that are mounted late", async () => {
    const { crash, unmount, write } = await startCluster();
    crash(3);
    const mounts = [await unmount(2), await unmount(3)];
    expect(await write()).toEqual([]);
    for (const mount of mounts) await mount();
    expect(await write()).toEqual([2]);
  });

  it("moves to each new disk in turn, without an alarm", async () => {
    const { unmount, write, logs } = await startCluster();
    for (const id of [1, 2, 3]) {
      await unmount(id);
      expect(await write()).toEqual([id + 1]);
    }
    expect(logs.join()).not.toMatch(/Two processes|has no vote/);
  });

  it("returns to an old directory, which is recovering until then", async () => {
    const { world, node, crash, unmount, write, redirects } = await startCluster();
    const mount = await unmount(3);
    expect(await write()).toEqual([2]);
    redirects.set(getAddress(3), "nowhere:1");
    await mount();
    await world.runFor(8_000);
    expect(node(3).isRecovering()).toBe(true);
    redirects.clear();
    await world.runUntil(() => !node(3).isRecovering(), { withinMs: 20_000 });
    crash(1);
    expect(await write()).toEqual([3]);
  });

  it("is ignored with a warning if a majority returns to outdated directories", async () => {
    const { start, crash, unmount, write, logs } = await startCluster();
    const mounts = [];
    for (const id of [2, 3]) {
      mounts.push(await unmount(id));
      expect(await write()).toEqual([id]);
    }
    for (const id of [1, 2, 3]) crash(id);
    for (const mount of mounts) await mount();
    await start(1);
    expect(await write()).toEqual([]);
    expect(logs.filter((line) => /^1 .*Vote ignored/.test(line))).toHaveLength(2);
  });

  it("is not taken by a stray process, and the leader reports why", async () => {
    const { world, run, node, crash, start, startOn, write, logs } = await startCluster();
    crash(3);
    await startOn(other, 3);
    await world.runFor(20_000);
    expect(node(other).isRecovering()).toBe(true);
    expect(node(1).getVoteWait(3)).toBe("address");
    expect(logs.filter((line) => line.includes("check the address"))).toHaveLength(1);
    await expect(run(node(1).transfer(3))).rejects.toThrow();
    crash(2);
    await start(3);
    expect(await write()).toEqual([2]);
  });

  it("leaves a replaced process that keeps running", async () => {
    const { node, start, startOn, split, write, findLeaders, redirects } = await startCluster();
    split([other], [2]);
    redirects.set(getAddress(3), getAddress(other));
    await startOn(other, 3);
    expect(await write()).toEqual([2]);
    expect(node(other).isRecovering()).toBe(false);
    split([1, other], [2, 3]);
    await start(1);
    expect(await write()).toEqual([3]);
    expect([1, other]).toContain((await findLeaders())[0]);
  });

  it("is not granted to a copy by a member with a new disk", async () => {
    const { world, crash, start, startOn, unmount, split, write } = await startCluster();
    await startOn(other, 3);
    crash(3);
    await unmount(2);
    await world.runFor(3_000);
    await start(3);
    expect(await write()).toEqual([2]);
    split([2, other], [1, 3]);
    expect(await write()).toEqual([3]);
  });

  it("follows a recorded move, and a member that missed it follows that leader", async () => {
    const ids = [1, 2, 3, 4, 5];
    const { run, node, crash, start, startOn, lead, write } = await startCluster(ids);
    for (const id of [3, 5]) crash(id);
    await startOn(
      other,
      3,
      ids.map((id) => ({ id, address: getAddress(id === 3 ? other : id) })),
    );
    await run(node(1).move(3, getAddress(other)));
    await lead(3);
    await start(5, ids);
    expect(await write()).toEqual([2]);
    for (const id of [1, 2]) crash(id);
    expect(await write()).toEqual([3]);
  });

  it("moves to a new disk at its configured address if the recorded one is outdated", async () => {
    const { crash, clone, startOn, write } = await startCluster();
    const moved = [1, 2, 3].map((id) => ({ id, address: getAddress(id + 10) }));
    for (const id of [2, 3]) clone(id, id + 10);
    crash(1);
    for (const id of [2, 3, 1]) await startOn(id + 10, id, moved);
    for (const count of [2, 3, 4]) expect(await write()).toEqual([count]);
    crash(12);
    expect(await write()).toEqual([5]);
  });

  it("is given to a directory without one by a forced recovery", async () => {
    const { world, node, crash, start, unmount, recover, write, redirects } = await startCluster();
    redirects.set(getAddress(3), "nowhere:1");
    await unmount(3);
    expect(await write()).toEqual([2]);
    expect(await write()).toEqual([3]);
    expect(node(3).isRecovering()).toBe(true);
    await world.runFor(1_000);
    for (const id of [1, 2]) crash(id);
    await recover(3);
    await start(3, [3]);
    expect(await write()).toEqual([4]);
    expect(node(3).isRecovering()).toBe(false);
  });

  it.each(["empty", "cloned"])("raises an alarm while a second, %s one runs", async (directory) => {
    const { world, node, crash, clone, start, startOn } = await startCluster();
    if (directory === "cloned") clone(3, other);
    await start(3);
    await startOn(other, 3);
    await world.runUntil(() => node(1).seesDuplicate(), { withinMs: 15_000 });
    crash(other);
    await world.runFor(35_000);
    expect(node(1).seesDuplicate()).toBe(false);
  });
});
