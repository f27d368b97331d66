import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { defineStore, type Engine, memoryEngine, table } from "../../src/index.ts";

const define = (ttlMs?: number) =>
  defineStore({
    name: "links",
    tables: { links: table<unknown>({ ttlMs }) },
    commands: {
      add({ db }, [key, own]: [string, number | undefined]) {
        db.links.set(key, "target", { ttlMs: own });
      },
    },
    queries: {
      keys: ({ db }) => db.links.keys(),
      expiries: ({ db }) => db.links.keys().map((key) => db.links.getExpiry(key)),
    },
  });

async function startLinks(ttlMs?: number, size = 3) {
  const engines = new Map<number, Engine>();
  const cluster = await startCluster(define(ttlMs), {
    size,
    options: (id) => ({ engine: engines.set(id, memoryEngine()).get(id) as Engine, tickMs: 50 }),
  });
  const { run, world, leader, restart, elect } = cluster;
  return {
    ...cluster,
    add: (key: string, own?: number) => run(leader().commands.add([key, own])),
    async keysAfter(ms: number) {
      await world.runFor(ms);
      return run((await elect()).queries.keys());
    },
    async deploy(next: number | undefined, ...ids: number[]) {
      // The first TTL keeps its release, so deploying it again is a rollback.
      const release = next === ttlMs ? 0 : 1;
      for (const id of ids) await restart(id, { ...define(next), release });
      await world.runFor(1_000);
    },
    countStored: () =>
      ["links", "$expiries", "$extended"].map((name) =>
        engines.get(1)?.count?.(name, `${name}\xff`, 9),
      ),
  };
}

it("set makes an expiring row permanent only with a TTL of Infinity", async () => {
  const { add, keysAfter, countStored } = await startLinks(undefined, 1);
  for (const key of ["trial", "upgraded"]) await add(key, 1_000);
  await expect(add("trial")).rejects.toMatchObject({ code: "OCTOPII_STORE_INVALID_VALUE" });
  await add("upgraded", Infinity);
  expect(await keysAfter(2_000)).toEqual(["upgraded"]);
  expect(countStored()).toEqual([1, 0, 0]);
});

describe("a default TTL", () => {
  it.each([undefined, 60_000])("of a canary deletes nothing that %s would keep", async (ttlMs) => {
    const { add, deploy, keysAfter } = await startLinks(ttlMs);
    await add("before");
    await deploy(1_000, 1);
    await add("during");
    await add("own", 1_000);
    expect(await keysAfter(3_000)).toEqual(["before", "during"]);
    await deploy(ttlMs, 1);
    expect(await keysAfter(3_000)).toEqual(["before", "during"]);
  });

  it("reaches the older rows without an expiry once every member has it", async () => {
    const { add, deploy, keysAfter } = await startLinks();
    await add("old");
    await add("paid", Infinity);
    await deploy(3_000, 1, 2);
    expect(await keysAfter(4_000)).toEqual(["old", "paid"]);
    await deploy(3_000, 3);
    expect(await keysAfter(0)).toEqual(["old", "paid"]);
    expect(await keysAfter(3_000)).toEqual(["paid"]);
  });

  it("applies to the canary's rows when the rollout ends, and to no older row", async () => {
    const { add, deploy, keysAfter, countStored } = await startLinks(60_000);
    await add("before");
    await deploy(1_000, 1);
    await add("during");
    expect(await keysAfter(2_000)).toEqual(["before", "during"]);
    expect(countStored()).toEqual([2, 1, 1]);
    await deploy(1_000, 2, 3);
    expect(await keysAfter(0)).toEqual(["before"]);
    expect(countStored()).toEqual([1, 1, 0]);
  });

  it("extends the existing rows as soon as one member raises it", async () => {
    const { add, deploy, keysAfter, countStored } = await startLinks(3_000);
    await add("row");
    await deploy(7_000, 1);
    expect(await keysAfter(4_000)).toEqual(["row"]);
    expect(await keysAfter(3_000)).toEqual([]);
    expect(countStored()).toEqual([0, 0, 0]);
  });

  it("applies again after a rollback, also to a row that code without it has written", async () => {
    const { add, deploy, keysAfter, countStored } = await startLinks(2_000);
    for (const key of ["idle", "updated"]) await add(key);
    await deploy(undefined, 1);
    expect(await keysAfter(2_000)).toEqual(["idle", "updated"]);
    await add("updated");
    await deploy(2_000, 1);
    // Both rows get their whole TTL again, so that the deploy deletes nothing at once.
    expect(await keysAfter(0)).toEqual(["idle", "updated"]);
    expect(await keysAfter(2_000)).toEqual([]);
    expect(countStored()).toEqual([0, 0, 0]);
  });

  it("does not bring back an expired row when it is removed", async () => {
    const { add, powerCycle, keysAfter, countStored } = await startLinks(1_000, 1);
    await add("expired");
    await powerCycle([1], 2_000, define());
    expect(await keysAfter(0)).toEqual([]);
    await keysAfter(500);
    expect(countStored()).toEqual([0, 0, 0]);
  });

  it("applies only to the new rows of a migration, which keeps every expiry", async () => {
    const { run, add, restart, leader } = await startLinks(8_000, 1);
    for (const [key, own] of [["brief", 4_000], ["default"], ["paid", Infinity]] as const)
      await add(key, own);
    const expiries = await run(leader().queries.expiries());
    const next = defineStore({
      name: "links",
      include: [define(8_000)],
      version: 2,
      migrations: {
        2: {
          from: { links: table({ ttlMs: 8_000 }) },
          step({ db }) {
            for (const { key, value } of db.links.range()) db.links.set(key, { url: value });
            db.links.set("renamed", {});
          },
        },
      },
    });
    const { queries } = await restart(1, next);
    expect(await run(queries.expiries())).toEqual([...expiries, expect.toSatisfy(Number.isFinite)]);
  });
});
