import { keyValueClient, keyValueStore } from "@octopii/core";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { expect, it } from "vitest";
import { continuousBackup } from "../src/index.ts";

const dataBytes = 400_000;
const minFreeBytes = 2_000_000;

it("raises an alarm before a continuous backup fills the data volume", async () => {
  const options = { minFreeBytes, backup: "/backups" };
  const cluster = withWrites(
    await startCluster(keyValueStore, { size: 1, dependencies: { continuousBackup }, options }),
  );
  const { world, run } = cluster;
  const node = cluster.node(1);
  await run(keyValueClient(node).put("large", new Uint8Array(dataBytes)));
  await world.runUntil(() => node.status().lastBackupAt !== null);
  await run(keyValueClient(node).put("more", new Uint8Array(dataBytes)));
  const { fileSystem, disk } = cluster.getProcess(1);
  const { totalBytes = 0, freeBytes = 0 } = {
    ...(await run(Promise.resolve(fileSystem.getSpace?.("/")))),
  };
  disk.configure({ capacityBytes: totalBytes - freeBytes + minFreeBytes + dataBytes / 2 });
  // The cause is known only after the retries of a request.
  await world.runFor(17_000);
  expect(node.status().alarms).toEqual([
    { type: "backupLate", message: expect.stringContaining("free bytes") },
  ]);
  await cluster.write(1);
});
