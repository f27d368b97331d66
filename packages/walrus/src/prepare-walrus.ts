import { openHasher } from "./format/hasher.js";

/**
 * Compiles the WebAssembly checksum function ahead of time. Simulations need this so that the first
 * `openWalrus()` does not wait on the real event loop. It also makes the first open as fast as
 * later ones.
 */
export async function prepareWalrus(): Promise<void> {
  await openHasher();
}
