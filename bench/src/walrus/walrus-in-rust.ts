import { mkdirSync, rmSync } from "node:fs";
import type { StartRustPeer } from "../peers/rust-peer.js";

/** The fsync policy and the parameters of one round of `bench/peers/walrus`. */
export interface RustRun {
  readonly sync: "always" | "never";
  readonly writers: number;
  readonly batch: number;
  readonly entries: number;
}

/**
 * Measures how many 256-byte entries per second Walrus in Rust appends. It never closes a file and
 * keeps its first fsync policy, so each run gets a new process and directory.
 */
export async function rustEntriesPerSecond(
  start: StartRustPeer,
  directory: string,
  run: RustRun,
): Promise<number> {
  const path = `${directory}/rust`;
  mkdirSync(path);
  const peer = start(path, run.sync);
  try {
    return await peer.round(`${run.writers} ${run.batch} ${run.entries}`);
  } finally {
    await peer.close();
    rmSync(path, { recursive: true, force: true });
  }
}
