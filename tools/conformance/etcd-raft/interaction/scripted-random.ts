import type { Random } from "./raft.ts";

/**
 * Supplies the election timeouts that a scenario sets. The core draws a timeout whenever it resets
 * its timer, which is before the directive that sets it, so the replay reads ahead.
 */
export class ScriptedRandom implements Random {
  /** The ticks that future draws add to the minimum timeout. */
  extraTicks = 0;
  /** The result of the last draw. */
  drawn = 0;

  uint32(): number {
    this.drawn = this.extraTicks;
    return this.drawn;
  }

  bytes(length: number): Uint8Array {
    return new Uint8Array(length);
  }

  fork(): Random {
    return new ScriptedRandom();
  }
}
