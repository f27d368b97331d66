import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineStore, type TableDefinition, table } from "../../src/index.js";

type Row = { name: unknown; id?: number; foreign?: string };

let nextId = 0;
const user = z.object({ name: z.string(), id: z.number().default(() => ++nextId) });
const ttlMs = 3_600_000;
const before = table<Row, number>({ ttlMs });
const after = table<z.output<typeof user>, number>(user, { ttlMs, backfill: ["id"] });

const define = (users: TableDefinition, release: number) =>
  defineStore({
    name: "users",
    release,
    tables: { users: users as typeof before },
    commands: {
      put({ db }, rows: [number, Row][]) {
        for (const [key, row] of rows) db.users.set(key, row);
      },
    },
    queries: {
      all: ({ db }) =>
        db.users.range().map(({ key, value }) => ({
          ...value,
          name: String(value.name).slice(0, 9),
          expiry: db.users.getExpiry(key),
        })),
    },
  });

async function start(rows: Row[], maxEntryBytes = 1024 * 1024) {
  const logs: object[] = [];
  const log = (fields: object, message: string) =>
    void (message === "Backfill finished" && logs.push(fields));
  const cluster = await startCluster(define(before, 1), {
    options: () => ({ maxEntryBytes }),
    dependencies: () => ({ logger: { trace: log, debug: log, info: log, warn: log, error: log } }),
  });
  const { run, leader, restart, elect, world } = cluster;
  await run(Promise.all(rows.map((row, key) => leader().commands.put([[key, row]]))));
  async function deploy(users: TableDefinition, release: number, ids: number[]) {
    for (const id of ids) await restart(id, define(users, release));
    await world.runFor(5_000);
    return run((await elect()).queries.all());
  }
  return { ...cluster, logs, deploy, stored: await run(leader().queries.all()) };
}

describe("a backfill", () => {
  it("continues after a failover, and changes nothing but the missing field", async () => {
    const rows = Array.from({ length: 3_000 }, (_, key) => ({
      name: key === 7 ? 7 : "a",
      foreign: "kept",
    }));
    const { run, world, leader, elect, restart, deploy, stored, logs } = await start(rows);
    expect(await deploy(after, 2, [1, 2])).toEqual(stored);
    await run(leader().commands.put([[2_999, { name: "written", id: -1 }]]));
    await restart(3, define(after, 2));
    let early = stored;
    while (early[0]?.id === undefined) early = await run(leader().queries.all());
    expect(logs).toEqual([]);
    await run(leader().close());
    const next = await elect();
    await world.runUntil(() => logs.length > 0);
    const filled = await run(next.queries.all());
    expect(logs[0]).toEqual({ table: "users", fields: ["id"], skippedRows: 1 });
    expect(early.at(-2)?.id).toBeUndefined();
    expect(filled).toMatchObject(early);
    expect(filled.filter(({ id }) => id === undefined)).toEqual([stored[7]]);
    expect(filled.slice(0, -1)).toMatchObject(stored.slice(0, -1));
    expect(filled.at(-1)).toMatchObject({ name: "written", id: -1 });
  });

  it("runs again after a rollback, in entries that hold few rows", async () => {
    const rows = [1_000, 6_000, 1_000, 6_000].map((length) => ({ name: "a".repeat(length) }));
    const { run, leader, deploy } = await start(rows, 8_192);
    const filled = await deploy(after, 2, [1, 2, 3]);
    expect(filled.filter(({ id }) => id === undefined)).toEqual([]);
    expect(await deploy(before, 1, [1, 2, 3])).toEqual(filled);
    await run(leader().commands.put([[4, { name: "late" }]]));
    const late = expect.objectContaining({ id: expect.any(Number) });
    expect(await deploy(after, 2, [1, 2, 3])).toEqual([...filled, late]);
  });

  it("leaves out a field that only a canary lists, even if the canary leads", async () => {
    const { restart, deploy, leader, stored } = await start([{ name: "a" }]);
    const tagged = user.extend({ tag: z.string().default("new") });
    await restart(1, define(table(tagged, { ttlMs, backfill: ["id", "tag"] }), 3));
    await deploy(after, 2, [2]);
    const filled = await deploy(after, 2, [3]);
    expect(leader().cluster.id).toBe(1);
    expect(filled).toEqual([{ ...stored[0], id: expect.any(Number) }]);
  });

  it("needs a schema and top-level fields", () => {
    expect(() => table({ backfill: ["id"] } as never)).toThrow("backfill");
    expect(() => table(user, { backfill: ["a.b" as "id"] })).toThrow("a top-level field");
  });
});
