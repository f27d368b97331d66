/**
 * Returns the seeds or mutants that one part of `pnpm test:long` runs. The shard "2/3" has every
 * third item, starting with the second. Neighboring items have similar costs, so the shards do too.
 * Without a shard, returns all items.
 */
export function selectShard<Item>(
  items: readonly Item[],
  shard: string | undefined = process.env.OCTOPII_TEST_SHARD,
): readonly Item[] {
  if (shard === undefined) return items;
  const match = /^([1-9]\d*)\/([1-9]\d*)$/.exec(shard);
  const position = Number(match?.[1]);
  const count = Number(match?.[2]);
  if (match === null || position > count)
    throw new Error(`OCTOPII_TEST_SHARD is "${shard}". Use "2/3" for the second of three shards.`);
  return items.filter((_, index) => index % count === position - 1);
}
