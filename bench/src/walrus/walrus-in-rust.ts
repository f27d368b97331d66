import { mkdirSync, rmSync } from "node:fs";
import type { StartRustPeer } from "../peers/rust-peer.js";

/** When it flushes, and a round in the words of `bench/peers/walrus`. */
export interface RustRun {
  readonly flush: "always" | "never";
  readonly writers: number;
  readonly batch: number;
  readonly entries: number;
}

/**
 * Entries of 256 bytes per second that Walrus in Rust appends. It never closes a file, and flushes all its life as it did first, so each run gets
 * a process and a directory of its own.
 */
export async function rustEntriesPerSecond(
  start: StartRustPeer,
  directory: string,
  run: RustRun,
): Promise<number> {
  const path = `${directory}/rust`;
  mkdirSync(path);
  const peer = start(path, run.flush);
  try {
    return await peer.round(`${run.writers} ${run.batch} ${run.entries}`);
  } finally {
    await peer.close();
    rmSync(path, { recursive: true, force: true });
  }
}
