/**
 * A store for express-rate-limit.
 *
 * @packageDocumentation
 */

import { aString, checkArgument, checkOptions } from "@octopii/common";
import type { ClientRateLimitInfo, Options, Store } from "express-rate-limit";
import { Namespace, validateBackend } from "../namespace.js";
import type { AdapterBackend, LiveRow } from "../types.js";

/** Options of {@link RateLimitStore}. */
export interface RateLimitStoreOptions {
  /** Names the limit, such as `"login"`. Limiters with the same prefix share their counters. */
  readonly prefix: string;
}

/**
 * Counts hits in a fixed window that starts at a key's first hit. The methods reject with the
 * errors of the node or client.
 */
export class RateLimitStore implements Store {
  /** The option of the same name. express-rate-limit reads it to detect double counting. */
  readonly prefix: string;
  readonly #rows: Namespace;
  #windowMs = 60_000;

  /** Throws a `TypeError` if an argument is invalid. */
  constructor(backend: AdapterBackend, options: RateLimitStoreOptions) {
    validateBackend("new RateLimitStore()", backend);
    checkArgument("new RateLimitStore()", "options.prefix", options?.prefix, aString);
    checkOptions("new RateLimitStore()", options, { prefix: aString });
    this.prefix = options.prefix;
    this.#rows = new Namespace(backend, `rate-limit/${this.prefix}`);
  }

  /** Sets the length of new windows, which is one minute until express-rate-limit calls this. */
  init({ windowMs }: Pick<Options, "windowMs">): void {
    this.#windowMs = windowMs;
  }

  /** Returns the hits in the key's current window, or `undefined` if it has no window. */
  async get(key: string): Promise<ClientRateLimitInfo | undefined> {
    const row = await this.#rows.get(key);
    return row && toInfo(row);
  }

  /** Counts a hit, and starts a window if the key has none. */
  async increment(key: string): Promise<ClientRateLimitInfo> {
    return toInfo(await this.#rows.increment(key, this.#windowMs));
  }

  /** Takes back a hit. Never counts below zero or starts a window. */
  async decrement(key: string): Promise<void> {
    await this.#rows.decrement(key);
  }

  /** Ends the key's window. */
  async resetKey(key: string): Promise<void> {
    await this.#rows.delete(key);
  }

  /** Ends the windows of all keys with this prefix, one page at a time. */
  resetAll(): Promise<void> {
    return this.#rows.clear();
  }
}

/** Uses `Date`, because express-rate-limit compares the reset time with it. */
function toInfo({ value, ttlMs }: LiveRow): ClientRateLimitInfo {
  const resetTime = ttlMs === Infinity ? undefined : new Date(Date.now() + ttlMs);
  return { totalHits: value as number, resetTime };
}
