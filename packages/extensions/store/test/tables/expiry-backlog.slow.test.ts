import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { type CommandContext, defineStore, table } from "../../src/index.ts";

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
    early: ({ db }) => db.notes.get("early"),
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

const countRows = ({ db }: CommandContext) => void db.notes?.set("early", db.rows?.count());

it.each([
  ["a migration", { version: 2, migrations: { 2: { from: store.tables, step: countRows } } }],
  ["onElected", { onElected: countRows }],
])("deletes a backlog that %s scans", { timeout: 180_000 }, async (_, changes) => {
  const { run, leader, powerCycle } = await startFilled();
  const next = defineStore({ name: store.name, include: [store], ...changes } as never);
  await powerCycle([1], 61_000, next as never);
  expect(await run(leader().queries.early())).toBe(1);
});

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
