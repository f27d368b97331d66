/**
 * Ports of Octopii's I/O error sweeps: 5 to 30% of all disk operations fail, in clusters of 3, 5
 * and 7 nodes.
 */
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { FaultyCluster, type NetworkSettings } from "../support/faulty-cluster.js";

beforeAll(() => prepareWalrus());

/**
 * By default a sweep has one seed with `shortWrites` writes; `pnpm test:long` runs them all.
 */
const isLong = process.env.OCTOPII_TEST_LONG === "1";
const shortWrites = 30;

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
  narrow: { network: { minDelayMs: 50, meanDelayMs: 50 }, transport: { streamWindowBytes: 2_048 } },
} satisfies Record<string, NetworkSettings>;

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

describe.each(sweeps)(
  "$size nodes on a $network network with $percent % of disk operations failing",
  (sweep) => {
    const writes = isLong ? sweep.writes : shortWrites;
    const seeds = Array.from({ length: isLong ? sweep.seeds : 1 }, (_, at) => at + 1);

    // Faults are disabled during startup, because almost no start would succeed at these rates.
    it.each(seeds)("loses no acknowledged write, seed %i", { timeout: 600_000 }, async (seed) => {
      const overrides = {
        snapshotThreshold: 50,
        trailingEntries: 10,
        tuning: { logSegmentBytes: 16_384 },
      };
      const cluster = await FaultyCluster.open(
        1_000 * sweep.percent + seed,
        sweep.size,
        overrides,
        networks[sweep.network],
      );
      cluster.failDisks((sweep.percent + (seed % 6)) / 100);
      await cluster.write(writes);
      cluster.failDisks(0);
      // Check that disk errors did stop nodes, each of which was then restarted.
      expect(cluster.diskFailureStops).toBeGreaterThan(writes / 20);
      await cluster.waitForApplied();
      for (const { id } of cluster.nodes)
        expect(cluster.contents(id)).toEqual(cluster.acknowledged);
    });
  },
);
