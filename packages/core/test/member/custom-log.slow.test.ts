import { asClient, createCluster, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, restoreBackup } from "../../src/index.ts";
import { createMembers, kinds } from "./either-kind.ts";
import { createJsonLog } from "./json-log.ts";

describe.each(kinds)("%s() on another write-ahead log", (kind) => {
  async function startCluster(createLog = createJsonLog) {
    const cluster = createMembers(kind, createLog);
    for (const id of [1, 2, 3]) await cluster.start(id);
    for (const count of [1, 2]) expect(await cluster.write()).toEqual([count]);
    return cluster;
  }

  it("compacts, installs a snapshot and survives a power failure", async () => {
    const { world, start, crash, write, run, node, disk } = await startCluster();
    crash(3);
    expect(await write()).toEqual([3]);
    for (const id of [1, 2]) await run(node(id).snapshot());
    // The compaction follows the snapshot in the background.
    await world.runFor(1_000);
    for (const id of [1, 2, 3]) await start(id);
    expect(await write()).toEqual([4]);
    crash(1);
    expect(await write()).toEqual([5]);
    const files = [...disk(3).durableImage().keys()].join();
    expect(files).toContain(".snapshot");
    expect(files).not.toContain(".wal");
  });

  it("quarantines and repairs a corrupt log, more often than it keeps folders", async () => {
    const { world, start, corrupt, write, node, disk } = await startCluster();
    for (const round of [1, 2, 3, 4]) {
      corrupt(2);
      await start(2);
      expect(node(2).isRecovering()).toBe(true);
      expect(disk(2).durableImage().has(`/data/quarantine/${round}/custom-log/json/log`)).toBe(
        true,
      );
      expect(await write()).toEqual([2 + round]);
      await world.runFor(1_000);
      expect(node(2).isRecovering()).toBe(false);
    }
  });

  it("does not vote after the log was deleted", async () => {
    const { start, crash, write, disk } = await startCluster();
    for (const id of [1, 2]) crash(id);
    const kept = [...disk(2).durableImage()].filter(([path]) => !path.includes("custom-log"));
    disk(2).restore(new Map(kept));
    await start(2);
    expect(await write()).toEqual([]);
    expect(disk(2).listDirectory("/data/quarantine")).toEqual(["1"]);
  });

  it("locks the directory although the log does not", async () => {
    const { world, run } = await startCluster();
    const locking = world.process("n1").fileSystem.lock("/data/log");
    await expect(run(locking)).rejects.toMatchObject({ code: "ELOCKED" });
  });

  it("refuses a change of the kind of log, and keeps the data", async () => {
    const { start, settings, write, wipe, recover } = await startCluster();
    settings.createLog = undefined;
    await expect(start(1)).rejects.toThrow("has a custom log");
    await expect(recover(1)).rejects.toThrow("has a custom log");
    wipe(2);
    await start(2);
    settings.createLog = createJsonLog;
    await expect(start(2)).rejects.toThrow("has a log of Walrus");
    await start(1);
    expect(await write()).toEqual([3]);
  });

  it("refuses a log that has outlived its data directory", async () => {
    const { start, crash, disk } = await startCluster(
      (process) => (options) => createJsonLog(process)({ ...options, directory: "/elsewhere" }),
    );
    crash(2);
    disk(2).restore(
      new Map([...disk(2).durableImage()].filter(([path]) => !path.includes("data"))),
    );
    await expect(start(2)).rejects.toThrow("Keep the log's files in the directory");
  });

  it("recovers from an intact log that was copied back from the quarantine", async () => {
    const { start, crash, recover, write, disk } = await startCluster();
    for (const id of [1, 2, 3]) crash(id);
    disk(1).flipByte("/data/node.json", 20);
    await start(1);
    await expect(recover(1)).rejects.toThrow("those in quarantine/N");
    crash(1);
    const image = new Map(disk(1).durableImage());
    const kept = image.get("/data/quarantine/1/custom-log/json/log") ?? expect.fail();
    disk(1).restore(image.set("/data/custom-log/json/log", kept));
    await recover(1);
    await start(1, [1]);
    expect(await write()).toEqual([3]);
  });

  it("recovers from an intact log, and says that salvaging needs Walrus", async () => {
    const { world, start, crash, corrupt, recover, write } = await startCluster();
    await world.runFor(1_000);
    crash(3);
    corrupt(2);
    await expect(recover(2)).rejects.toThrow("needs Walrus");
    await recover(1);
    await start(1, [1]);
    expect(await write()).toEqual([3]);
  });
});

it("backs up and restores another log, and says that a purge needs Walrus", async () => {
  const cluster = createCluster(keyValueStore, { size: 1 });
  const { world, run } = cluster;
  const openLog: ReturnType<typeof createJsonLog> = (options) =>
    createJsonLog(cluster.getProcess(1))(options);
  const node = await cluster.startNode(1, { dependencies: { openLog } });
  await run(keyValueClient(node).put("k", Uint8Array.of(7)));
  const system = getSystem(world.process("ada", { identity: asClient("admin") }));
  const client = createClient({ addresses: ["n1:7000"] }, system);
  await expect(run(client.purgeLogAt("n1:7000"))).rejects.toThrow("needs Walrus");

  await run(node.backup("/backup"));
  const options = { ...cluster.getOptions(1), directory: "/restored" };
  const { fileSystem, clock, scheduler } = cluster.getProcess(1);
  await run(restoreBackup("/backup", options, { fileSystem, clock, scheduler, openLog }));
  const restored = await cluster.startNode(1, { options, dependencies: { openLog } });
  expect(await run(keyValueClient(restored).get("k"))).toEqual(Uint8Array.of(7));
});
