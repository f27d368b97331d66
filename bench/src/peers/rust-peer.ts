import { execFileSync, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { type LineProcess, startLineProcess } from "../cluster/line-process.ts";

/** Starts a peer that has been built. Each line of its input describes one round. */
export type StartRustPeer = (
  ...args: readonly string[]
) => LineProcess<{ readonly perSecond: number }>;

const resolvePath = (relative: string): string =>
  fileURLToPath(new URL(`../../${relative}`, import.meta.url));

/**
 * Builds `bench/peers/NAME` from its lock file.
 * @returns Null if cargo is missing or fails.
 */
export function buildRustPeer(name: string): StartRustPeer | null {
  if (spawnSync("cargo", ["--version"]).status !== 0) {
    console.error(`${name}: cargo not found (see https://rustup.rs)`);
    return null;
  }
  console.error(`${name}: building with cargo, which takes a few minutes the first time`);
  const built = resolvePath(".cache/peers");
  try {
    execFileSync("cargo", ["build", "--release", "--locked", "--quiet", "--target-dir", built], {
      cwd: resolvePath(`peers/${name}`),
      stdio: ["ignore", process.stderr, process.stderr],
    });
  } catch {
    console.error(`${name}: the cargo build failed`);
    return null;
  }
  return (...args) => startLineProcess([`${built}/release/${name}-peer`, ...args]);
}
