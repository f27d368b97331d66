import type { Consistency } from "@octopii/core";
import { copyPlain, notPlain } from "../data/encoding/copy-plain.ts";
import type { Head } from "../data/machine/store-machine.ts";
import { isStoreError, mustWait } from "../definition/errors.ts";
import {
  getSize,
  largeResponseBytes,
  packResult,
  type StatePosition,
  unpack,
} from "../execution/requests/batch.ts";
import { copyError } from "../execution/requests/wire-error.ts";
import { type DirectReader, notRun } from "../remote/client/caller.ts";
import type { RunQuery } from "../remote/rpc/gateway.ts";
import type { StoreParts } from "../schema/store-parts.ts";

/**
 * Limits on the queries that run directly in one turn of the event loop. Their promises resolve
 * without I/O, so a loop of them would never let Raft run. Further queries go in a batch, which
 * waits for the next turn. The count is needed because a simulated clock stands still in a turn.
 */
const maxTurnMs = 5;
const maxTurnQueries = 512;

/** Runs the node's own queries in the caller's stack, if they need to wait for nothing. */
export class DirectQueries implements DirectReader {
  readonly #parts: StoreParts;
  readonly #run: RunQuery;
  readonly #matchesSchema: () => boolean;
  /** The last state whose schema matched this node's code. */
  #matchedHead: Head | null = null;
  #turnQueries = 0;
  #turnEndsAt = 0;
  /** Set during a handler. A query that it starts goes in a batch instead of running inside it. */
  #isRunning = false;

  constructor(parts: StoreParts, run: RunQuery, matchesSchema: () => boolean) {
    this.#parts = parts;
    this.#run = run;
    this.#matchesSchema = matchesSchema;
  }

  getPosition(consistency: Consistency): StatePosition | null {
    const { cluster, machine } = this.#parts;
    if (this.#isRunning || !cluster.canReadNow(consistency) || !this.#countQuery()) return null;
    try {
      if (machine.head !== this.#matchedHead && !this.#matchesSchema()) return null;
    } catch {
      // With null, the caller sends the query in a batch, which reports the error or retries.
      return null;
    }
    this.#matchedHead = machine.head;
    return machine.head;
  }

  query(name: string, input: unknown): unknown {
    const { maxEntryBytes } = this.#parts.executor;
    this.#isRunning = true;
    try {
      const result = this.#run(name, input);
      // Copy the result, so that a local query behaves like a remote one. The caller could
      // otherwise modify an object that the handler keeps, or receive a value that cannot be
      // encoded.
      const copy = copyPlain(result, maxEntryBytes / 2);
      if (copy !== notPlain) return copy;
      const packed = packResult(name, result, maxEntryBytes);
      // After a large result, end this turn's direct queries. Further ones then go through the
      // gateway, which spreads large responses over turns so that they cannot starve writes.
      if (getSize(packed) >= largeResponseBytes) this.#turnEndsAt = 0;
      return unpack(packed);
    } catch (error) {
      // These errors pass, for example when an index is ready. After `notRun`, the caller sends the
      // query in a batch, which is retried.
      if (isStoreError(error, "OCTOPII_UNAVAILABLE") || mustWait(error)) return notRun;
      throw copyError(this.#parts.filterFailure(error, "queries", name));
    } finally {
      this.#isRunning = false;
    }
  }

  /** Returns false if this turn's queries have had their share. */
  #countQuery(): boolean {
    const { clock, scheduler } = this.#parts;
    if (this.#turnQueries++ > 0)
      return this.#turnQueries <= maxTurnQueries && clock.now() < this.#turnEndsAt;
    this.#turnEndsAt = clock.now() + maxTurnMs;
    scheduler.nextTurn(() => {
      this.#turnQueries = 0;
    });
    return true;
  }
}
