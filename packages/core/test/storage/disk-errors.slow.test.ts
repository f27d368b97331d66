import { selectShard } from "@octopii/test-helpers/select-shard";
import {
  type ClusterSettings,
  startCluster,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { withWrites } from "@octopii/test-helpers/writes";
import { describe, expect, it } from "vitest";
import { keyValueStore } from "../../src/index.ts";

/**
 * By default a sweep has one seed with `shortWrites` writes; `pnpm test:long` runs them all.
 */
const isLong = process.env.OCTOPII_TEST_LONG === "1";
const shortWrites = 30;
/** A seed with thousands of writes takes several minutes of a core. */
const timeout = isLong ? 1_800_000 : 600_000;

interface Sweep {
  /** The percentage of disk operations that fail. As in Octopii, each seed adds up to 5 points. */
  readonly percent: number;
  readonly size: number;
  readonly seeds: number;
  readonly writes: number;
  readonly network: keyof typeof networks;
}

const networks = {
  reliable: {},
  lossy: { network: { lossPerMillion: 50_000, duplicatePerMillion: 50_000, meanDelayMs: 5 } },
  // Packets are reordered by 50 to 250 ms, and a 2 KiB window per round trip limits throughput to
  // about 10 bytes per millisecond.
  narrow: {
    network: { minDelayMs: 50, meanDelayMs: 50 },
    transport: { idleTimeoutMs: 1_000, streamWindowBytes: 2_048 },
  },
} satisfies Record<string, ClusterSettings["simulation"]>;

const sweeps: readonly Sweep[] = [
  ...[5, 10, 15, 20, 25].map((percent) => ({
    percent,
    size: 3,
    seeds: 50,
    writes: 250,
    network: "reliable" as const,
  })),
  ...[3, 5, 7].map((size) => ({
    percent: 10,
    size,
    seeds: 20,
    writes: 50,
    network: "lossy" as const,
  })),
  ...[3, 5, 7].map((size) => ({
    percent: 15,
    size,
    seeds: 20,
    writes: 150,
    network: "reliable" as const,
  })),
  { percent: 8, size: 3, seeds: 50, writes: 250, network: "narrow" },
  { percent: 5, size: 3, seeds: 5, writes: 5_000, network: "lossy" },
  { percent: 15, size: 3, seeds: 5, writes: 2_500, network: "lossy" },
];

/**
 * Makes `percent` of the disk operations of every node fail, until the test sets the returned
 * `percent` to 0. A node that stops as a result is alternately crashed or killed, then restarted.
 */
function failDisks({ world, nodes, getProcess, create }: TestCluster, percent: number) {
  const faults = { percent, stops: 0 };
  const failDisk = (id: number): void => {
    const process = getProcess(id);
    const random = process.random.fork("disk errors");
    process.disk.faults.hook = () => (random.chance(faults.percent * 10, 1_000) ? "EIO" : null);
  };
  const restartStopped = (): void => {
    for (const { id } of nodes.filter((node) => node.status().role === "stopped")) {
      const process = getProcess(id);
      if (++faults.stops % 2 === 0) process.kill();
      else process.crash();
      process.disk.faults.hook = null;
      void create(id)
        .start()
        .then(() => failDisk(id));
    }
    world.scheduler().setTimer(20, restartStopped);
  };
  for (const { id } of nodes) failDisk(id);
  restartStopped();
  return faults;
}

function listSeeds(sweep: Sweep): readonly number[] {
  if (!isLong) return [1];
  return selectShard(Array.from({ length: sweep.seeds }, (_, at) => at + 1));
}

// A sweep may have fewer seeds than there are shards, and Vitest fails a suite that has no test.
const sweepsOfShard = sweeps.filter((sweep) => listSeeds(sweep).length > 0);

describe.each(sweepsOfShard)(
  "$size nodes on a $network network with $percent % of disk operations failing",
  (sweep) => {
    const writes = isLong ? sweep.writes : shortWrites;
    const seeds = listSeeds(sweep);

    // Faults are disabled during startup, because almost no start would succeed at these rates.
    it.each(seeds)("loses no acknowledged write, seed %i", { timeout }, async (seed) => {
      const overrides = {
        snapshotThreshold: 50,
        trailingEntries: 10,
        tuning: { logSegmentBytes: 16_384 },
      };
      const cluster = withWrites(
        await startCluster(keyValueStore, {
          seed: 1_000 * sweep.percent + seed,
          size: sweep.size,
          options: overrides,
          // The cluster records events by default. An error in one refers to its stopped node
          // through the stack trace, and a long run has thousands of those.
          dependencies: { onEvent: () => undefined },
          simulation: networks[sweep.network],
        }),
      );
      const faults = failDisks(cluster, sweep.percent + (seed % 6));
      await cluster.writeWithRetries(writes);
      faults.percent = 0;
      // Check that disk errors did stop nodes, each of which was then restarted.
      expect(faults.stops).toBeGreaterThan(writes / 20);
      // A disk operation that began before the faults ended can still stop its node.
      await cluster.world.runFor(1_000);
      await cluster.waitForApplied();
      for (const { id } of cluster.nodes)
        expect(cluster.contents(id)).toEqual(cluster.acknowledged);
    });
  },
);
