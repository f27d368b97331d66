import { findTitle } from "../cluster/contenders.ts";
import { startPostgres } from "../cluster/databases/postgres-cluster.ts";
import { runRound } from "../cluster/load.ts";
import { isContending, isSelected } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import type { EngineName } from "../store/rows-store.ts";
import { createUser, pageRows, toKey, type User } from "./users.ts";
import { fill, rowCount, teams, type Users, withUsersCluster } from "./users-cluster.ts";
import { fillPostgres, postgresSettings } from "./users-postgres.ts";

/** Measures pages and inserts on a table with three indexes, and the size of its rows. */
export async function benchTables(): Promise<Row[]> {
  const rows: Row[] = [];
  console.error(`tables: ${rowCount} rows`);
  if (isSelected("page-and-insert"))
    rows.push(...(await withUsersCluster("memory", 3, compareWithPostgres)));
  // The two run at the same time, because nothing is timed.
  if (isSelected("size"))
    rows.push(...(await Promise.all([measureSize("memory"), measureSize("lmdb")])));
  return rows;
}

function expectRows(count: number, expected: number): number {
  if (count !== expected) throw new Error(`A read found ${count} rows instead of ${expected}.`);
  return count;
}

async function compareWithPostgres(client: Users): Promise<Row[]> {
  await fill(client);
  const title = isContending("postgres") ? findTitle("postgres") : null;
  const store = {
    insert: (row: [string, User]): Promise<unknown> => client.commands.insert(row),
    page: async (team: string): Promise<unknown[]> => (await client.queries.page(team)).entries,
  };
  const page = (system: typeof store) => async (index: number) =>
    expectRows((await system.page(`team-${index % teams}`)).length, pageRows);
  const insert = (system: typeof store) => (index: number) =>
    system.insert([toKey(rowCount + index), createUser(rowCount + index, teams)]);
  // The pages come first, so that they see the table as it was loaded.
  const loads = [
    [`tables/page-of-${pageRows}`, page, 64, { goalRatio: 1 }],
    ["tables/insert-with-3-indexes", insert, 1_000, {}],
  ] as const;
  return withDirectory(async (directory) => {
    const servers = title === null ? null : await startPostgres(directory, postgresSettings);
    try {
      const postgres = servers && (await fillPostgres(servers.pool));
      const rows: Row[] = [];
      for (const [name, createSend, inFlight, goal] of loads) {
        const [samples = [], theirs = []] = await takeTurns({
          contenders: postgres ? [store, postgres] : [store],
          measure: async (system, durationMs) =>
            (await runRound({ inFlight, durationMs }, createSend(system))).perSecond,
        });
        const peer = { name: title ?? "PostgreSQL", samples: theirs };
        const comparison = isContending("postgres") && { peer, ...goal };
        rows.push(createRow({ name, unit: "calls/s", better: "more", samples, ...comparison }));
      }
      return rows;
    } finally {
      await servers?.close();
    }
  });
}

function measureSize(engine: EngineName): Promise<Row> {
  return withUsersCluster(engine, 1, async (client, [node]) => {
    const readBytes = async () => Number(await node?.call("measureBytes"));
    const before = await readBytes();
    await fill(client);
    const samples = [((await readBytes()) - before) / rowCount];
    const name = `tables/${engine === "lmdb" ? "lmdb-disk" : "memory"}-per-row`;
    return createRow({ name, unit: "B", better: "less", samples });
  });
}
