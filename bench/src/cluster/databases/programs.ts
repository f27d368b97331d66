import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Member } from "../cluster.js";

/** Debian keeps PostgreSQL's server programs off the PATH. */
export function findPostgresProgram(name = "postgres"): string {
  return join(execFileSync("pg_config", ["--bindir"], { encoding: "utf8" }).trim(), name);
}

/** Polls `isReady`, which may throw while the servers start. Throws after 30 s. */
export async function waitUntilReady(
  servers: readonly Member[],
  isReady: () => Promise<boolean>,
): Promise<void> {
  for (const end = performance.now() + 30_000; performance.now() < end; await sleep(100))
    if (await isReady().catch(() => false)) return;
  const logs = servers.map((server) => server.readLog()).join("\n");
  throw new Error(`The servers were not ready within 30 s. Their logs end with:\n${logs}`);
}

/** Returns null if the program is not installed. */
export function findVersion(findProgram: () => string): string | null {
  try {
    const output = execFileSync(findProgram(), ["--version"], { encoding: "utf8" });
    return /\d+\.\d+/.exec(output)?.[0] ?? null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}
