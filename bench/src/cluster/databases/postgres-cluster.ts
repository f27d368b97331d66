import { execFileSync } from "node:child_process";
import { chmodSync, chownSync } from "node:fs";
import { dirname, join } from "node:path";
import pg from "pg";
import { findFreePort, Member, stopAll } from "../cluster.ts";
import { findPostgresProgram, waitUntilReady } from "./programs.ts";

const unprivilegedId = 65_534;
// PostgreSQL refuses to run as root.
const isRoot = process.getuid?.() === 0;
const prefix = isRoot
  ? ["setpriv", `--reuid=${unprivilegedId}`, `--regid=${unprivilegedId}`, "--clear-groups"]
  : [];

function run(name: string, ...args: string[]): void {
  const [program = "", ...rest] = [...prefix, findPostgresProgram(name), ...args];
  execFileSync(program, rest, { stdio: ["ignore", "ignore", "inherit"] });
}

/** Starts a primary and two standbys. A commit returns when two of them have fsynced it. */
export async function startPostgres(
  directory: string,
  extraSettings: Readonly<Record<string, string>> = {},
): Promise<{ readonly pool: pg.Pool; close(): Promise<void> }> {
  if (isRoot) {
    chmodSync(dirname(directory), 0o711);
    chownSync(directory, unprivilegedId, unprivilegedId);
  }
  const servers: Member[] = [];
  const start = (name: string, port: number): void => {
    const settings = {
      port,
      listen_addresses: "127.0.0.1",
      unix_socket_directories: "",
      synchronous_standby_names: "ANY 1 (*)",
      ...extraSettings,
    };
    const flags = Object.entries(settings).map(([key, value]) => `--${key}=${value}`);
    const command = [...prefix, findPostgresProgram(), "-D", join(directory, name), ...flags];
    const server = new Member(`127.0.0.1:${port}`, command, join(directory, `${name}.log`));
    servers.push(server);
    server.start();
  };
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
  const close = async (): Promise<void> => {
    await pool.end();
    // The pool reports an error if the shutdown overtakes a connection that is closing.
    pool.on("error", () => undefined);
    // An immediate shutdown also ends each server's child processes.
    await stopAll(servers, "SIGQUIT");
  };
  return { pool, close };
}
