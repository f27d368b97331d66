/** Octopii's sweep over I/O errors: 5 to 25 % of all disk operations fail, all the time, on clusters of 3, 5 and 7. */
import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, expect, it } from "vitest";
import { RestlessCluster } from "./support/restless-cluster.js";

beforeAll(() => prepareWalrus());

const isLong = process.env.OCTOPII_TEST_LONG === "1";
/** As many as its stress tests make; `pnpm test:long` makes those of its comprehensive ones. */
const writes = isLong ? 1_000 : 50;
const timeout = 600_000;

/** No operation fails while a node starts: at these rates hardly a start would get through. */
async function loseNothing(seed: number, percent: number, size: number, count: number): Promise<void> {
  const cluster = await RestlessCluster.open(seed, size, { snapshotEntries: 50, tailEntries: 10, logSegmentBytes: 16_384 });
  cluster.failDisks(percent / 100);
  await cluster.write(count);
  cluster.failDisks(0);
  // Each node that a disk has stopped was another life.
  expect(cluster.stopped).toBeGreaterThan(count / 20);
  await cluster.settle();
  for (const { id } of cluster.nodes) expect(cluster.contents(id)).toEqual(cluster.acknowledged);
}

it.each([
  [5, 3],
  [10, 3],
  [15, 3],
  [20, 3],
  [25, 3],
  [10, 5],
  [10, 7],
])("with %i % of all disk operations failing, %i nodes lose nothing that was acknowledged", { timeout }, (percent, size) =>
  loseNothing(300 + percent + size, percent, size, writes),
);

/** Its sweep has 20 seeds of each, and 150 operations at the higher rate. */
const sweep = (isLong ? [3, 5, 7] : [5, 7]).flatMap((size) => Array.from({ length: isLong ? 20 : 1 }, (_, at) => [size, at + 1] as const));

it.each(sweep)("%i nodes lose nothing at the highest rates of its sweep, seed %i", { timeout }, async (size, seed) => {
  if (isLong) await loseNothing(1_000 + seed, 15, size, 50);
  await loseNothing(2_000 + seed, 20, size, isLong ? 150 : 50);
});
