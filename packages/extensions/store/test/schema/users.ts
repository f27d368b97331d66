import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import {
  type StoreClusterSettings,
  startCluster,
} from "@octopii/test-helpers/simulated-store-cluster";
import { connectAdmin } from "../../src/admin.ts";
import {
  defineStore,
  type Migration,
  type TableDefinition,
  type Tables,
  table,
} from "../../src/index.ts";

// biome-ignore lint/suspicious/noExplicitAny: a migration reads rows of any shape
export type Row = any;
export type Convert = (row: Row, context: Row) => unknown;
export type Step = (context: Row, cursor: Row) => unknown;

export const convert = (users: TableDefinition, toRow: Convert, others?: Tables): Migration => ({
  from: { users, ...others },
  rows: { users: toRow },
});

export const inSteps = (from: Tables, step: Step): Migration => ({ from, step });

/** Returns a release whose version follows from the number of its migrations. */
export const define = (users: TableDefinition, release: number, ...migrations: Migration[]) =>
  defineStore({
    name: "app",
    release,
    version: 1 + migrations.length,
    migrations: Object.fromEntries(migrations.map((one, at) => [at + 2, one])) as Record<
      never,
      never
    >,
    tables: { users: users as TableDefinition<Row, number>, others: table<Row, number>() },
    commands: {
      put({ db }, [name, start, rows]: ["users" | "others", number, Row[]]) {
        for (const [at, row] of rows.entries()) db[name].set(start + at, row);
      },
    },
    queries: {
      all: ({ db }, name: "users" | "others") => db[name].range().map(({ value }) => value),
      ttls: ({ db, now }, name: "users" | "others") =>
        db[name].keys().map((key) => (db[name].getExpiry(key) as number) - now),
    },
  });

export type Release = ReturnType<typeof define>;

export const createRows = (create: (key: number) => Row, length = 5): Row[] =>
  Array.from({ length }, (_, key) => create(key));

/** Starts a cluster, of one node by default, and stores `rows` in its table of users. */
export async function start(
  rows: Row[],
  first: TableDefinition = table(),
  settings: StoreClusterSettings = { size: 1 },
) {
  const cluster = await startCluster(define(first, 1), settings);
  const { run, leader, node, restart, world } = cluster;
  await run(leader().commands.put(["users", 0, rows]));
  const read = (name: "users" | "others" = "users") => run(node(1).queries.all(name));
  return {
    ...cluster,
    read,
    /** Restarts every node with a release, and reads a table. */
    async deploy(next: Release, name?: "users" | "others") {
      for (let id = 1; id <= (settings.size ?? 3); id++) await restart(id, next);
      await world.runFor(2_000);
      return read(name);
    },
    connectAs(role: string) {
      const process = world.process(role, { identity: asClient(role) });
      return connectAdmin({ addresses: [getAddress(1)] }, getSystem(process));
    },
  };
}
