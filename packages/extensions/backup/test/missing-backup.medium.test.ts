import { recoverCluster, restoreBackup } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { start } from "./support/start-cluster.ts";

type Cluster = Awaited<ReturnType<typeof start>>;

const withoutBackup: object = { backup: undefined };

async function restartAll(cluster: Cluster, options: object): Promise<void> {
  for (const { id } of [...cluster.nodes]) await cluster.startNode(id, { options });
  await cluster.write();
}

function expectAlarmOnLeader({ nodes }: Cluster): void {
  expect(nodes.some(({ isLeader }) => isLeader)).toBe(true);
  for (const node of nodes) {
    const message = expect.stringMatching(`^Node ${node.id} leads without.*octopii backup off`);
    expect(node.status().alarms).toEqual(node.isLeader ? [{ type: "backupLate", message }] : []);
  }
}

/** Makes a node the leader that has received its state in a snapshot. */
async function leadFromSnapshot(cluster: Cluster): Promise<void> {
  const { id } = cluster.follower();
  const index = await cluster.run(cluster.leader().snapshot());
  await cluster.world.runUntil(() => cluster.leader().status().compactedIndex === index);
  cluster.wipe(id);
  await cluster.start(id);
  await cluster.write();
  await cluster.run(cluster.leader().transferLeadership(id));
  await cluster.write();
}

describe("a leader without the option backup", () => {
  it("raises the alarm across failovers and snapshots, until the backup is turned off", async () => {
    const cluster = await start({}, { trailingEntries: 0 });
    await restartAll(cluster, withoutBackup);
    expectAlarmOnLeader(cluster);
    await cluster.crashLeader();
    await cluster.write();
    expectAlarmOnLeader(cluster);
    await leadFromSnapshot(cluster);
    expectAlarmOnLeader(cluster);

    await cluster.run(cluster.follower().turnOffBackup());
    await cluster.write();
    expect(cluster.getAlarms()).toEqual([]);
    await restartAll(cluster, withoutBackup);
    expect(cluster.getAlarms()).toEqual([]);
    await leadFromSnapshot(cluster);
    expect(cluster.getAlarms()).toEqual([]);
  });

  it("raises it again after the backup was turned on again", async () => {
    const cluster = await start({}, { size: 1 });
    await restartAll(cluster, withoutBackup);
    await cluster.run(cluster.leader().turnOffBackup());
    await restartAll(cluster, {});
    expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
    await expect(cluster.run(cluster.leader().turnOffBackup())).rejects.toThrow(
      "still has the option",
    );
    await restartAll(cluster, withoutBackup);
    expectAlarmOnLeader(cluster);
  });

  it.each(["restore", "recovery"])("raises it after a %s", async (kind) => {
    const cluster = await start({}, { size: 1 });
    cluster.crash(1);
    if (kind === "restore") {
      await cluster.replay();
      const operator = cluster.world.processes().find(({ name }) => name === "operator");
      const file = operator?.disk.readCached("/replayed") as Uint8Array;
      cluster.getProcess(1).disk.restore(new Map([["/file", file]]));
    }
    const host = cluster.getProcess(1).restart();
    if (kind === "restore") await cluster.run(restoreBackup("/file", cluster.getOptions(1), host));
    else await cluster.run(recoverCluster(cluster.getOptions(1), host));
    await cluster.startNode(1, { options: withoutBackup });
    await cluster.write();
    expectAlarmOnLeader(cluster);
    await cluster.run(cluster.leader().turnOffBackup());
    await cluster.write();
    expect(cluster.getAlarms()).toEqual([]);
  });
});
