import { isNewer, type Release } from "@octopii/machine-common";

/** Refusals must span this time, because a deploy may start a client just before a node. */
const stuckAfterMs = 15_000;
/** The refusals count as over after this time without one. */
const quietMs = 60_000;

/** Tracks for how long a node has refused callers that need newer code than its own. */
export class RefusedCallers {
  #refusals: { needs: Release; firstAt: number; lastAt: number } | null = null;

  /** @param caller - The code of a caller that was refused since the last round, if any. */
  runRound(caller: Release | null, now: number): void {
    if (this.#refusals !== null && now - this.#refusals.lastAt >= quietMs) this.reset();
    if (caller === null) return;
    this.#refusals ??= { needs: caller, firstAt: now, lastAt: now };
    this.#refusals.lastAt = now;
    // Each new message is logged, so callers of two releases must not alternate in it.
    if (isNewer(caller, this.#refusals.needs)) this.#refusals.needs = caller;
  }

  reset(): void {
    this.#refusals = null;
  }

  /** Returns the alarm's message, or null if there is no cause for it. */
  describe(): string | null {
    if (this.#refusals === null) return null;
    const { needs, firstAt, lastAt } = this.#refusals;
    if (lastAt - firstAt < stuckAfterMs) return null;
    return `Calls that need version ${needs.version}, release ${needs.number} fail, because no reachable member has that code. Deploy it, or roll those callers back.`;
  }
}
