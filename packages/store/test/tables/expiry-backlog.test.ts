import { expect, it } from "vitest";
import { startCluster } from "../../../../tools/suite/simulated-cluster.js";
import { defineStore, table } from "../../src/index.js";

const rowsPerFill = 10_000;
const store = defineStore({
  name: "backlog",
  tables: { rows: table<true, number>(), notes: table<number>() },
  commands: {
    start({ db, now, schedule }) {
      db.rows.set(1e6, true);
      schedule({ key: "note", afterMs: 60_000 }, "note");
      return now + 60_000;
    },
    fill({ db, now }, [from, expiresAt]: [number, number]) {
      for (let key = from; key < from + rowsPerFill; key++)
        db.rows.set(key, true, { ttlMs: expiresAt - now });
    },
    note: ({ db }) => db.notes.set("count", db.rows.count()),
    count: ({ db }) => db.rows.count(),
  },
  queries: {
    now: ({ now }) => now,
    keys: ({ db }) => db.rows.keys(),
    note: ({ db }) => db.notes.get("count"),
  },
});

async function startFilled() {
  const cluster = await startCluster(store, { size: 1 });
  const { commands } = cluster.leader();
  const expiresAt = await cluster.run(commands.start());
  for (let from = 0; from < 220_000; from += rowsPerFill)
    await cluster.run(commands.fill([from, expiresAt]));
  return { ...cluster, expiresAt };
}

it("deletes a backlog that a migration scans", async () => {
  const { run, leader, powerCycle } = await startFilled();
  const migrated = defineStore({
    name: store.name,
    version: 2,
    include: [store],
    migrations: { 2: ({ db }) => void db.notes.set("migrated", db.rows.count()) },
    queries: { migrated: ({ db }) => db.notes.get("migrated") },
  });
  await powerCycle([1], 61_000, migrated as never);
  const query = Reflect.get(leader().queries, "migrated") as () => Promise<number>;
  expect(await run(query())).toBe(1);
}, 180_000);

it("lets calls, live queries and timers wait for the deletion of a backlog", async () => {
  const { run, world, leader, expiresAt } = await startFilled();
  const { commands, queries, live } = leader();
  await world.runFor(expiresAt - (await run(queries.now())) + 1);
  const hasty = queries.keys(undefined, { timeoutMs: 100 });
  const results = Promise.all([queries.keys(), commands.count(), live.keys().next()]);
  await expect(run(hasty)).rejects.toMatchObject({
    code: "OCTOPII_TIMEOUT",
    message: expect.stringContaining("backlog of expired rows from table rows"),
  });
  expect(await run(results)).toMatchObject([[1e6], 1, { value: { result: [1e6] } }]);
  await world.runFor(11_000);
  expect(await run(queries.note())).toBe(1);
}, 180_000);
