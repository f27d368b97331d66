import { sleep } from "@octopii/common";
import { keyValueStore } from "@octopii/core";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { partBytes } from "../src/backup-objects.ts";
import { continuousBackup } from "../src/index.ts";
import { readBackups } from "./support/backups.ts";
import { start } from "./support/start-cluster.ts";

describe.each([
  ["parts/", "request"],
  ["snapshots/", "request"],
  ["snapshots/", "response"],
  ["histories/", "request"],
  ["histories/", "response"],
])("a backup whose first upload to %s loses its %s", (folder, lost) => {
  /** Returns when the upload has failed. */
  async function start() {
    const destination = new MemoryDestination();
    const put = destination.put.bind(destination);
    let hasFailed = false;
    destination.put = async (name, bytes) => {
      if (hasFailed || !name.includes(folder)) return put(name, bytes);
      if (lost === "response") await put(name, bytes);
      hasFailed = true;
      throw new Error("503 Slow Down");
    };
    const options = { tickMs: 100, backup: { destination } };
    const cluster = withWrites(
      createCluster(keyValueStore, { size: 1, dependencies: { continuousBackup }, options }),
    );
    await cluster.start();
    await cluster.write(1);
    await cluster.world.runUntil(() => hasFailed);
    return { ...cluster, ...readBackups(cluster, destination), destination };
  }

  it("is reported as complete without another write", async () => {
    const { world, leader } = await start();
    await world.runFor(15_000);
    expect(leader().status()).toMatchObject({ lastBackupAt: expect.any(Number), alarms: [] });
  });

  it("continues without a gap or a second snapshot", async () => {
    const { world, run, leader, write, list, replay, acknowledged, destination } = await start();
    await write(3);
    await run(leader().snapshot());
    await world.runFor(5_000);
    expect((await list())[0]?.ranges).toHaveLength(1);
    expect(destination.find("/snapshots/")).toHaveLength(1);
    expect((await replay()).rows).toEqual(acknowledged);
  });
});

it("continues a snapshot at the part that failed, even after a long outage", async () => {
  const destination = new MemoryDestination();
  destination.before = (_, name) => {
    if (name.includes("/parts/") && name.endsWith("1")) throw new Error("503 Slow Down");
  };
  // Padding makes a snapshot of two parts without a large log.
  const createPadded = () => ({ ...keyValueStore(), snapshot: () => [new Uint8Array(partBytes)] });
  const options = { tickMs: 100, backup: { destination } };
  const cluster = withWrites(
    createCluster(createPadded, { size: 1, dependencies: { continuousBackup }, options }),
  );
  await cluster.start();
  await cluster.write(1);
  await cluster.run(cluster.leader().snapshot());
  await cluster.world.runFor(30_000);
  destination.before = () => undefined;
  await cluster.world.runUntil(() => destination.find("/parts/").length > 1);
  const parts = destination.puts.filter((name) => name.includes("/parts/"));
  expect(parts).toEqual([...new Set(parts)]);
});

it("uploads a snapshot's parts in parallel", async () => {
  const destination = new MemoryDestination();
  const snapshot = () => [new Uint8Array(partBytes)];
  const cluster = createCluster(() => ({ ...keyValueStore(), snapshot }), {
    size: 1,
    dependencies: { continuousBackup },
    options: { tickMs: 100, backup: { destination } },
  });
  const started: string[] = [];
  destination.before = (operation, name) => {
    if (operation !== "put" || !name.includes("/parts/")) return;
    started.push(name);
    return sleep(cluster.getProcess(1).scheduler, 5_000);
  };
  await cluster.start();
  await cluster.world.runUntil(() => started.length === 2);
  expect(destination.find("/parts/")).toEqual([]);
});

it("passes the empty entry that an idle leader appends for a replaced disk", async () => {
  const cluster = await start();
  await cluster.write();
  const { id } = cluster.follower();
  const { appliedIndex } = cluster.leader().status();
  cluster.wipe(id);
  await cluster.start(id);
  await cluster.world.runFor(15_000);
  expect(cluster.getAlarms()).toEqual([]);
  expect((await cluster.replay()).index).toBeGreaterThan(appliedIndex);
});

it.for([
  [1, "behind"],
  [2, "is failing: ECONNRESET"],
] as const)("after %i resets of a request, says of a late backup: %s", async ([resets, text]) => {
  const cluster = await start({}, { size: 1 });
  const { scheduler } = cluster.leaderProcess();
  let attempts = 0;
  cluster.destination.before = async (operation) => {
    if (operation !== "put") return;
    if (++attempts <= resets) throw Object.assign(new Error("ECONNRESET"), { code: "ECONNRESET" });
    await sleep(scheduler, 20_000);
  };
  await cluster.write();
  expect(cluster.getAlarms()).toEqual([]);
  await cluster.world.runFor(10_000);
  expect(cluster.getAlarms()).toMatchObject([{ message: expect.stringContaining(text) }]);
  await cluster.world.runFor(15_000);
  expect(cluster.getAlarms()).toEqual([]);
});
