import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import type { TableDefinition } from "../../src/index.ts";
import { dayMs, ReleaseGenerator } from "./generate-releases.ts";
import { createRows, type Release, start } from "./users.ts";

const seeds = Array.from({ length: Number(process.env.CHAIN_SEEDS ?? 16) }, (_, seed) => seed);
const firstRows = createRows((id) => ({ id, a: id, b: 2 * id, c: id % 3 }), 12);

/** Deploys releases in order, and returns the stored rows, their TTLs and their index entries. */
async function deployAll([first, ...later]: Release[], size = 1) {
  const cluster = await start(firstRows, first?.tables.users as TableDefinition, { size });
  const { restart, world, run, node, connectAs, logs, read } = cluster;
  for (const release of later) {
    // As in a rolling deploy, each node must pass its trial before the next one restarts.
    for (let id = size; id >= 1; id--) {
      await restart(id, release);
      const deadline = world.now() + 10_000;
      await world.runUntil(
        () => !node(id).cluster.status().cannotUseState || world.now() > deadline,
      );
      expect(logs.filter((line) => line.includes("Migration failed"))).toEqual([]);
    }
    await read();
    await world.runFor(1_000);
  }
  const admin = connectAs("admin");
  const list = async (table: string, index?: string) =>
    (await run(admin.page({ table, ...(index && { index }) }))).rows.map(({ key, value }) => [
      key,
      value,
    ]);
  const indexes = [];
  for (const { name } of later.at(-1)?.tables.users?.indexes ?? [])
    indexes.push(await list("users", name));
  const ttls = (await run(node(1).queries.ttls("users"))).map((ms) => Math.round(ms / dayMs));
  return { users: await list("users"), others: await list("others"), indexes, ttls };
}

it.each(seeds)("ends with the same rows if releases of chain %i are skipped", async (seed) => {
  const random = createRandom(seed);
  const { releases, changes, converted } = new ReleaseGenerator(random, 9);
  const select = (isKept: () => boolean) =>
    releases.filter((_, at) => at === 0 || at === releases.length - 1 || isKept());
  const expected = await deployAll(releases);
  // A single node runs no trial, so each converter has seen each row once.
  for (const keys of converted) expect(keys).toEqual([...new Set(keys)]);

  const subsets = [select(() => false), select(() => random.chance(1, 2))];
  for (const subset of subsets) {
    const description = `${changes.join("; ")}. Deployed: ${subset.map(({ release }) => release)}`;
    expect(await deployAll(subset), description).toEqual(expected);
  }
  const rolled = select(() => random.chance(1, 4));
  expect(await deployAll(rolled, 3), changes.join("; ")).toEqual(expected);
});
