import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { waitFor } from "../../load/timing.ts";
import type { Member } from "../cluster.ts";

/** Debian keeps PostgreSQL's server programs off the PATH. */
export function findPostgresProgram(name = "postgres"): string {
  return join(execFileSync("pg_config", ["--bindir"], { encoding: "utf8" }).trim(), name);
}

/** Polls `isReady`, which may throw while the servers start. Throws after 30 s. */
export function waitUntilReady(
  servers: readonly Member[],
  isReady: () => Promise<boolean>,
): Promise<void> {
  const describe = () =>
    `The servers' logs end with:\n${servers.map((one) => one.readLog()).join("\n")}`;
  return waitFor(() => isReady().catch(() => false), 30_000, describe);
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
