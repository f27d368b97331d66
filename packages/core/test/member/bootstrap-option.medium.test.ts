import { describe, expect, it } from "vitest";
import { readEnvironment } from "../../src/index.ts";
import { ReplicaSet } from "../support/replica-set.ts";
import { createMembers, kinds } from "./either-kind.ts";

const ids = [1, 2, 3];
const advice = "first check the mounts, the other members and the backup";

describe.each(kinds)("%s with bootstrap: false", (kind) => {
  async function install() {
    const members = createMembers(kind);
    for (const id of ids) await members.start(id);
    expect(await members.write()).toEqual([1]);
    members.settings.bootstrap = false;
    return members;
  }

  it("waits while all volumes are missing, and continues once they return", async () => {
    const { start, write, wipe, crash, disk, logs } = await install();
    const images = new Map(ids.map((id) => [id, disk(id).durableImage()]));
    for (const id of ids) wipe(id);
    for (const id of ids) await start(id);
    expect(await write()).toEqual([]);
    for (const id of ids)
      expect(logs).toContainEqual(
        expect.stringMatching(`^${id} .*bootstrap.* is false.*${advice}`),
      );
    for (const [id, image] of images) {
      crash(id);
      disk(id).restore(image);
      await start(id);
    }
    expect(await write()).toEqual([2]);
  });

  it.each([1, 3])("creates no cluster while only node %i has the option", async (disabled) => {
    const { start, write, settings, logs } = createMembers(kind);
    for (const id of ids) {
      settings.bootstrap = id !== disabled;
      await start(id);
    }
    expect(await write()).toEqual([]);
    for (const id of ids) expect(logs).toContainEqual(expect.stringMatching(`^${id} .*${advice}`));
    settings.bootstrap = true;
    await start(disabled);
    expect(await write()).toEqual([1]);
  });

  it("creates no cluster of one", async () => {
    const { start, write, settings } = createMembers(kind);
    settings.bootstrap = false;
    await start(1, [1]);
    expect(await write()).toEqual([]);
  });

  it.each([1, 3])("repairs the empty node %i, which then votes", async (id) => {
    const { start, write, wipe, crash } = await install();
    wipe(id);
    await start(id);
    expect(await write()).toEqual([2]);
    crash(2);
    expect(await write()).toEqual([3]);
  });
});

it.each(["restore", "recovery"])("completes a %s with OCTOPII_BOOTSTRAP=false", async (task) => {
  const set = new ReplicaSet(1);
  set.start(3, ...ids);
  await set.expectVoters(...ids);
  await set.write(3);
  set.options = readEnvironment({ variables: { OCTOPII_BOOTSTRAP: "false" } });
  expect(set.options).toEqual({ bootstrap: false });
  if (task === "restore") await set.restore(await set.backup(3), 3, ...ids);
  else {
    set.wipe(1, 2);
    await set.recover(3, 3);
  }
  set.start(3, ...ids);
  await set.expectVoters(...ids);
  await set.expectOneCluster();
});

it("reports a disabled bootstrap only until the node finds its cluster", async () => {
  const set = new ReplicaSet(1);
  set.start(3, ...ids);
  await set.expectVoters(...ids);
  await set.write(1);
  set.stop(1, 2);
  set.wipe(3);
  set.options = { bootstrap: false };
  set.start(3, 3);
  await set.world.runFor(1_000);
  expect(set.node(3).status().isBootstrapDisabled).toBe(true);
  set.start(3, 1, 2);
  await set.expectVoters(...ids);
  for (const id of ids) expect(set.node(id).status()).not.toHaveProperty("isBootstrapDisabled");
});

it.each(kinds)("does not tell a %s that creates its cluster slowly to join", async (kind) => {
  // A waiting node first warns after 5 s. One of these delays puts that time into the bootstrap.
  for (const ms of [300, 400, 500]) {
    const { start, write, disk, logs } = createMembers(kind);
    for (const id of [2, 3, 1]) await start(id);
    disk(1).configure({ syncLatency: { minMs: ms, meanMs: ms } });
    await write();
    expect(logs.join("\n")).not.toContain("does not add it");
  }
});
