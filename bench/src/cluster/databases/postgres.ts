/**
 * The process that starts PostgreSQL with two standbys in the directory that is its argument, and
 * puts load on it. A commit returns when the primary and one standby have fsynced it.
 */
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync } from "node:fs";
import { dirname, join } from "node:path";
import pg from "pg";
import { findFreePort, Member } from "../cluster.js";
import { serveRounds } from "../load.js";
import { findPostgresProgram, waitUntilReady } from "./programs.js";

const directory = process.argv[2] ?? "";
const unprivilegedId = 65_534;
// PostgreSQL refuses to run as root.
const isRoot = process.getuid?.() === 0;
if (isRoot) {
  chmodSync(dirname(directory), 0o711);
  chownSync(directory, unprivilegedId, unprivilegedId);
}
const prefix = isRoot
  ? ["setpriv", `--reuid=${unprivilegedId}`, `--regid=${unprivilegedId}`, "--clear-groups"]
  : [];

function run(name: string, ...args: string[]): void {
  const [program = "", ...rest] = [...prefix, findPostgresProgram(name), ...args];
  execFileSync(program, rest, { stdio: ["ignore", "ignore", "inherit"] });
}

const servers: Member[] = [];

function start(name: string, port: number): void {
  const settings = {
    port,
    listen_addresses: "127.0.0.1",
    unix_socket_directories: "",
    synchronous_standby_names: "ANY 1 (*)",
  };
  const flags = Object.entries(settings).map(([key, value]) => `--${key}=${value}`);
  const command = [...prefix, findPostgresProgram(), "-D", join(directory, name), ...flags];
  const server = new Member(`127.0.0.1:${port}`, command, join(directory, `${name}.log`));
  servers.push(server);
  server.start();
}

const port = await findFreePort();
const user = "postgres";
run("initdb", "-D", join(directory, "primary"), "-U", user, "--auth=trust", "--locale=C");
start("primary", port);
const pool = new pg.Pool({ host: "127.0.0.1", port, user, max: 64, idleTimeoutMillis: 0 });
const hasStandbys = (count: number) => async () =>
  (await pool.query("SELECT FROM pg_stat_replication WHERE sync_state = 'quorum'")).rowCount ===
  count;
await waitUntilReady(servers, hasStandbys(0));
for (const name of ["standby-1", "standby-2"]) {
  const source = `host=127.0.0.1 port=${port} user=${user}`;
  run("pg_basebackup", "-d", source, "-D", join(directory, name), "-R", "--checkpoint=fast");
  start(name, await findFreePort());
}
await waitUntilReady(servers, hasStandbys(2));
await pool.query(`CREATE TABLE kv (key text PRIMARY KEY, value bytea);
  CREATE TABLE accounts (key text PRIMARY KEY, balance bigint)`);

// Each call is one prepared statement, and so one round trip.
const put = "INSERT INTO kv VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2";
const transfer = `INSERT INTO accounts VALUES ($1, -1), ($2, 1)
  ON CONFLICT (key) DO UPDATE SET balance = accounts.balance + excluded.balance`;
await serveRounds({
  put: (key, value) => pool.query({ name: "put", text: put, values: [key, Buffer.from(value)] }),
  transfer: (from, to) => pool.query({ name: "transfer", text: transfer, values: [from, to] }),
});
await pool.end();
// An immediate shutdown also ends each server's child processes.
await Promise.all(servers.map((server) => server.stop("SIGQUIT")));
process.exit();
