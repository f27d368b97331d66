import { expect } from "vitest";
import { keyValueClient } from "../../src/index.ts";
import { createContent, mib, startFiles } from "./support.ts";

export const capacityBytes = 24 * mib;
export const conditions = ["one node", "three nodes", "a slow disk", "a slow link"] as const;

/** Starts nodes on small disks, on which a new file takes much longer than an append. */
export async function startSmallDisks(condition: (typeof conditions)[number]) {
  const cluster = await startFiles({
    size: condition === "one node" ? 1 : 3,
    simulation: { disk: { capacityBytes, metadataLatency: { minMs: 1, meanMs: 1 } } },
  });
  const { world, getProcess, leader, follower } = cluster;
  await world.runFor(1_500);
  if (condition === "a slow disk")
    getProcess(follower().id).disk.configure({ metadataLatency: { minMs: 30, meanMs: 10 } });
  if (condition === "a slow link")
    world.network.configureLink(`n${leader().id}`, `n${follower().id}`, { bytesPerSecond: 5e6 });
  /** Resolves with the used bytes of the fullest disk. */
  async function measure(): Promise<number> {
    const spaces = cluster.nodes.map(async ({ id }) =>
      getProcess(id).fileSystem.getSpace?.("/data"),
    );
    const free = (await Promise.all(spaces)).map((space) => space?.freeBytes ?? 0);
    return capacityBytes - Math.min(...free);
  }
  return { ...cluster, measure };
}

/** Puts files of these sizes at full speed until they are refused, and then deletes them. */
export async function fillAndEmpty(condition: (typeof conditions)[number], sizes: number[]) {
  const cluster = await startSmallDisks(condition);
  const { world, sleep, leader, nodes, measure } = cluster;
  const run = (work: Promise<unknown>) => world.runUntilSettled(work, { withinMs: 600_000 });
  const command = () => keyValueClient(leader()).put("key", new Uint8Array(1));
  const snapshotAll = () => Promise.all(nodes.map((node) => node.snapshot()));
  const content = createContent(Math.max(...sizes));
  const names: string[] = [];
  let count = 0;
  let storedBytes = 0;
  let storedAt = world.now();
  let peakBytes = 0;
  // A refusal is final once the nodes have had the time to compact their logs.
  const isFilling = (): boolean => world.now() - storedAt < 3_000;
  async function putFiles(): Promise<void> {
    while (isFilling()) {
      const [name, size] = [`${count}`, sizes[count++ % sizes.length] as number];
      try {
        await leader().files.put(name, content.subarray(0, size));
        names.push(name);
        storedBytes += size;
        storedAt = world.now();
      } catch (error) {
        expect(error).toMatchObject({ code: "OCTOPII_NO_SPACE", outcome: "failed" });
        await sleep(500);
      }
    }
  }
  async function repeat(pauseMs: number, work: () => Promise<unknown>): Promise<void> {
    while (isFilling()) await sleep(pauseMs).then(work);
  }
  await run(
    Promise.all([
      ...Array.from({ length: 32 }, putFiles),
      repeat(50, command),
      repeat(2_000, snapshotAll),
      repeat(10, async () => (peakBytes = Math.max(peakBytes, await measure()))),
    ]),
  );
  // Files, their records in snapshots and the log may take 80% of the disk. Commands stop at 90%.
  expect(storedBytes).toBeGreaterThan(0.45 * capacityBytes);
  // With tiny files, a snapshot is a tenth of the disk, and a slow member briefly passes 90%.
  const isTight = condition === "a slow disk" && content.length < 4_096;
  expect(peakBytes).toBeLessThan((isTight ? 0.95 : 0.9) * capacityBytes);

  await cluster.powerCycle(nodes.map(({ id }) => id));
  await cluster.agreeOnLeader();
  await run(command());
  await run(snapshotAll());
  expect(leader().status().files).toMatchObject({ count: names.length, lostCount: 0 });
  while (names.length > 0)
    await run(Promise.all(names.splice(0, 256).map((name) => leader().files.delete(name))));
  await world.runFor(20_000);
  expect(await run(measure())).toBeLessThan(0.3 * capacityBytes);
  await run(leader().files.put("next", content));
}
