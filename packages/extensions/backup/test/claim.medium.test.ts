import { keyValueClient } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { describe, expect, it } from "vitest";
import { type BackupHead, encodeHead } from "../src/backup-head.ts";
import { listHistories, readHead } from "../src/backup-objects.ts";
import { deleteBackupHistory } from "../src/index.ts";
import { createOther } from "./support/create-other.ts";
import { start } from "./support/start-cluster.ts";

describe("a new cluster", () => {
  it.each([1, 3])(
    "of %i does not bootstrap over a history, and says how to restore",
    async (size) => {
      const cluster = await start({}, { size });
      await cluster.write(1);
      for (let id = 1; id <= size; id++) cluster.wipe(id);
      for (let id = 1; id <= size; id++) await cluster.run(cluster.create(id).start());
      await cluster.world.runFor(20_000);
      expect(cluster.node(1).clusterId).toBe(0);
      expect(cluster.logs.join()).toContain("octopii restore");
      await expect(cluster.run(keyValueClient(cluster.node(1)).get("a"))).rejects.toThrow(
        "octopii restore",
      );
      expect((await cluster.replay()).rows).toEqual(cluster.acknowledged);
    },
  );

  it("bootstraps only once it can read its destination", async () => {
    const cluster = await start({}, { size: 1 });
    const destination = new MemoryDestination();
    destination.before = () => Promise.reject(new Error("503 Slow Down"));
    const other = createOther(cluster, { backup: { destination } });
    await cluster.run(other.start());
    await cluster.world.runFor(20_000);
    await expect(cluster.run(keyValueClient(other).get("a"))).rejects.toThrow("503 Slow Down");
    destination.before = () => undefined;
    await cluster.world.runUntil(() => other.status().lastBackupAt !== null);
  });

  it("fails to start over a history if no member could reach it", async () => {
    const cluster = await start({}, { size: 1 });
    const other = createOther(cluster, { listenAddress: "other:0" });
    await expect(cluster.run(other.start())).rejects.toThrow("octopii restore");
  });

  it("can be closed while the destination hangs", async () => {
    const cluster = await start({}, { size: 1 });
    cluster.destination.before = () => new Promise(() => undefined);
    const other = createOther(cluster, { listenAddress: "other:0" });
    const started = other.start().catch((error: unknown) => error);
    await cluster.world.runFor(1_000);
    await cluster.run(other.close());
    expect(await started).toMatchObject({ code: "OCTOPII_CLOSED" });
  });

  it("is not what a member with a new disk starts", async () => {
    const cluster = await start();
    cluster.wipe(1);
    await cluster.start(1);
    await cluster.write(1);
    await cluster.expectAllWrites(1);
  });
});

describe("claimBackup()", () => {
  /** Points a running cluster of three at the objects of a single node's backup. */
  async function startBoth() {
    const old = await start({}, { size: 1 });
    await old.write(2);
    const cluster = await start();
    cluster.destination.objects.clear();
    for (const [name, bytes] of old.destination.objects)
      cluster.destination.objects.set(name, bytes);
    await cluster.write(1);
    const [{ history = 0 } = {}] = await listHistories(cluster.destination);
    const follower = [1, 2, 3].map(cluster.node).find((node) => node !== cluster.leader());
    const claim = () => cluster.run((follower as NonNullable<typeof follower>).claimBackup());
    return { ...cluster, old, history, claim };
  }

  it("names the history that it displaces, deletes nothing, and does nothing for the owner", async () => {
    const { claim, history, old, write, replay, acknowledged, getAlarms } = await startBoth();
    expect(getAlarms()).toMatchObject([{ type: "backupLate" }]);
    expect(await claim()).toEqual({ history, cluster: "test" });
    expect(await claim()).toBeNull();
    await write(1);
    expect(getAlarms()).toEqual([]);
    expect((await replay()).rows).toEqual(acknowledged);
    expect((await replay({ history })).rows).toEqual(old.acknowledged);
  });

  it("keeps a history restorable that only the old head named", async () => {
    const { claim, history, old, destination, replay } = await startBoth();
    for (const name of destination.find("histories/")) destination.objects.delete(name);
    await claim();
    expect((await replay({ history })).rows).toEqual(old.acknowledged);
  });

  it("has no effect after it has timed out", async () => {
    const { claim, destination, world, history } = await startBoth();
    destination.before = () => Promise.reject(new Error("503 Slow Down"));
    await expect(claim()).rejects.toMatchObject({ code: "OCTOPII_TIMEOUT" });
    destination.before = () => undefined;
    await world.runFor(30_000);
    expect(await listHistories(destination)).toMatchObject([{ history }]);
  });

  it("lets an earlier history be deleted, but never the current one", async () => {
    const { claim, destination, world, run } = await startBoth();
    await claim();
    // A third history follows a head that seems to be another cluster's.
    const { head } = (await readHead(destination)) as { head: BackupHead };
    destination.objects.set("head", encodeHead({ ...head, clusterId: 7 }));
    await claim();
    const [first, second, third] = await listHistories(destination);
    const remove = (history = 0) =>
      run(deleteBackupHistory({ destination }, history, world.process("operator")));
    await expect(remove(third?.history)).rejects.toThrow("it is the current history");
    await remove(second?.history);
    await expect(remove(second?.history)).rejects.toThrow("it does not exist");
    expect(destination.find(`${second?.history}/`)).toEqual([]);
    expect(await listHistories(destination)).toMatchObject([first, { history: third?.history }]);
  });
});
