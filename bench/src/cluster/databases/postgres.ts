/** The process that puts load on PostgreSQL. Its argument is a directory for the servers. */
import { serveRounds } from "../load.ts";
import { startPostgres } from "./postgres-cluster.ts";

const { pool, close } = await startPostgres(process.argv[2] ?? "");
await pool.query("CREATE TABLE accounts (key text PRIMARY KEY, balance bigint)");

// Each call is one prepared statement, and so one round trip.
const transfer = `INSERT INTO accounts VALUES ($1, -1), ($2, 1)
  ON CONFLICT (key) DO UPDATE SET balance = accounts.balance + excluded.balance`;
await serveRounds({
  transfer: (from, to) => pool.query({ name: "transfer", text: transfer, values: [from, to] }),
});
await close();
process.exit();
