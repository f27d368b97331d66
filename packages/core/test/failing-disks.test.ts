/**
 * Octopii's sweeps over I/O errors: 5 to 30 % of all disk operations fail, all the time, on
 * clusters of 3, 5 and 7.
 */
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { RestlessCluster, type Surroundings } from "./support/restless-cluster.js";

beforeAll(() => prepareWalrus());

/**
 * `pnpm test` runs one seed of each sweep, with so many writes at most; `pnpm test:long` runs all.
 */
const isLong = process.env.OCTOPII_TEST_LONG === "1";
const shortWrites = 30;

interface Sweep {
  /** Of the disks' operations; each seed has up to 5 more, as there. */
  readonly percent: number;
  readonly size: number;
  readonly seeds: number;
  readonly writes: number;
  readonly network: keyof typeof networks;
}

const networks = {
  sound: {},
  lossy: { network: { lossPerMillion: 50_000, duplicatePerMillion: 50_000, meanDelayMs: 5 } },
  // Packets overtake each other by 50 to 250 ms, and a window of 2 KiB for each round trip lets
  // some 10 bytes a millisecond through.
  narrow: { network: { minDelayMs: 50, meanDelayMs: 50 }, transport: { streamWindowBytes: 2_048 } },
} satisfies Record<string, Surroundings>;

const sweeps: readonly Sweep[] = [
  ...[5, 10, 15, 20, 25].map((percent) => ({
    percent,
    size: 3,
    seeds: 50,
    writes: 250,
    network: "sound" as const,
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
    network: "sound" as const,
  })),
  { percent: 8, size: 3, seeds: 50, writes: 250, network: "narrow" },
  { percent: 5, size: 3, seeds: 5, writes: 5_000, network: "lossy" },
  { percent: 15, size: 3, seeds: 5, writes: 2_500, network: "lossy" },
];

describe.each(sweeps)(
  "with $percent % of all disk operations failing, $size nodes on a $network network",
  (sweep) => {
    const writes = isLong ? sweep.writes : shortWrites;
    const seeds = Array.from({ length: isLong ? sweep.seeds : 1 }, (_, at) => at + 1);

    // No operation fails while a node starts: at these rates hardly a start would get through.
    it.each(seeds)(
      "lose nothing that was acknowledged, seed %i",
      { timeout: 600_000 },
      async (seed) => {
        const tuning = { snapshotThreshold: 50, trailingEntries: 10, logSegmentBytes: 16_384 };
        const cluster = await RestlessCluster.open(
          1_000 * sweep.percent + seed,
          sweep.size,
          tuning,
          networks[sweep.network],
        );
        cluster.failDisks((sweep.percent + (seed % 6)) / 100);
        await cluster.write(writes);
        cluster.failDisks(0);
        // Each node that a disk has stopped was another life.
        expect(cluster.stopped).toBeGreaterThan(writes / 20);
        await cluster.settle();
        for (const { id } of cluster.nodes)
          expect(cluster.contents(id)).toEqual(cluster.acknowledged);
      },
    );
  },
);
