import type pg from "pg";
import { createUser, pageRows, toKey, type User } from "./users.ts";
import { rowCount, teams } from "./users-cluster.ts";

/** The table and its indexes fit in the cache, and no checkpoint starts during a round. */
export const postgresSettings = { shared_buffers: "1GB", max_wal_size: "8GB" };

/** Loads the same rows and indexes as the store has. Each call is one prepared statement. */
export async function fillPostgres(pool: pg.Pool) {
  await pool.query(`CREATE TABLE users
    (key text, email text, name text, team text, city text, "changedAt" bigint)`);
  for (let from = 0; from < rowCount; from += 10_000) {
    const ids = Array.from({ length: Math.min(10_000, rowCount - from) }, (_, i) => from + i);
    const rows = JSON.stringify(ids.map((id) => ({ key: toKey(id), ...createUser(id, teams) })));
    await pool.query("INSERT INTO users SELECT * FROM json_populate_recordset(null::users, $1)", [
      rows,
    ]);
  }
  await pool.query(`ALTER TABLE users ADD PRIMARY KEY (key); CREATE UNIQUE INDEX ON users (email);
    CREATE INDEX ON users (team, "changedAt"); CREATE INDEX ON users (city)`);
  await pool.query("VACUUM ANALYZE users");
  const insert = "INSERT INTO users VALUES ($1, $2, $3, $4, $5, $6)";
  const page = `SELECT * FROM users WHERE team = $1 ORDER BY "changedAt" DESC LIMIT ${pageRows}`;
  return {
    insert: ([key, { email, name, team, city, changedAt }]: [string, User]) =>
      pool.query({
        name: "insert",
        text: insert,
        values: [key, email, name, team, city, changedAt],
      }),
    page: async (team: string) =>
      (await pool.query({ name: "page", text: page, values: [team] })).rows,
  };
}
