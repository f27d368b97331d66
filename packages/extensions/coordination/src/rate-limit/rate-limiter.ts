import { checkArgument, checkOptions, integer, optional } from "@octopii/common";
import { keepWrite, type WriteKeeper } from "@octopii/machine-common";
import {
  type CommandContext,
  type CommandOptions,
  defineModule,
  type ModuleDefinition,
  type Table,
  table,
} from "@octopii/store";
import { aName, objectOf, toSchema } from "../module/inputs.ts";
import { aModuleName, toOperation } from "../module/operation.ts";
import type { AnyCommandContext, AnyStore } from "../module/types.ts";

/** The rate of a limiter. All values are positive integers. */
export interface RateLimiterOptions {
  /** The tokens that each bucket gains, evenly, in `intervalMs`. */
  readonly limit: number;
  readonly intervalMs: number;
  /** The most tokens that a bucket holds. A new bucket is full. Default: `limit`. */
  readonly burst?: number | undefined;
}

/** A request for tokens. */
export interface RateLimitRequest {
  /** Names the bucket, in 1 to 256 bytes. */
  readonly key: string;
  /** An integer from 0 to `burst`. 0 is always allowed, and only reads `remaining`. Default: 1. */
  readonly cost?: number | undefined;
}

/** The response to a {@link RateLimitRequest}. */
export interface RateLimitResult {
  /** Whether the tokens were taken. A refusal takes none. */
  readonly allowed: boolean;
  /** The whole tokens that are left. */
  readonly remaining: number;
  /** The time until the bucket has enough tokens for this request, or 0 if it was allowed. */
  readonly retryAfterMs: number;
}

/**
 * A token bucket for each key, and a module for a store's `include`. Given a command's context, a
 * method is part of that transaction. Given a node or a client, it makes a call of its own.
 */
export interface RateLimiter extends ModuleDefinition {
  /**
   * Takes tokens from a bucket, if it has enough. They stay taken even if the command then rejects
   * or throws, so to count only successes, take last. An attempt that the store retries by itself
   * takes nothing, and neither does an answer that is stored under an idempotency key.
   * @throws {StoreError} `INVALID_INPUT`, or `NO_SPACE` if the store has no room for the bucket.
   */
  take(context: AnyCommandContext, request: RateLimitRequest): RateLimitResult;
  take(
    store: AnyStore,
    request: RateLimitRequest,
    options?: CommandOptions,
  ): Promise<RateLimitResult>;
  /** Fills a bucket. Unlike a take, this is undone if its command fails. */
  reset(context: AnyCommandContext, key: string): void;
  reset(store: AnyStore, key: string, options?: CommandOptions): Promise<void>;
}

/**
 * The stored form of a bucket, as of its last write. The row expires when the bucket is full again.
 * - `debt` is the number of missing tokens times `intervalMs`, so that each millisecond refills a
 *   whole number. It is a bigint because a monthly quota can exceed the safe integers.
 * - `ttlMs` is the TTL that the row was written with. The row's age is `ttlMs` minus its remaining
 *   TTL. Unlike a timestamp, that stays correct when an operator resets the store time.
 */
type Bucket = [debt: bigint, intervalMs: number, ttlMs: number];

/** Keeps the expiry of a bucket a safe integer. */
const maxRefillMs = 2 ** 51;

const divideUp = (dividend: bigint, divisor: bigint): bigint => (dividend + divisor - 1n) / divisor;

/**
 * Defines a rate limiter. List it in a store's `include`. Its table and commands start with
 * `rateLimit.NAME`.
 * @param name - 1 to 40 letters, digits, `_` and `-`.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function rateLimiter(name: string, options: RateLimiterOptions): RateLimiter {
  const call = "rateLimiter()";
  const aCount = integer(1);
  checkArgument(call, "name", name, aModuleName);
  checkOptions(call, options, { limit: aCount, intervalMs: aCount, burst: aCount });
  checkArgument(call, "options.limit", options?.limit, aCount);
  const { limit, intervalMs, burst = limit } = options;
  checkArgument(call, "options.intervalMs", intervalMs, integer(1, maxRefillMs));
  const maxBurst = Math.min(
    Math.floor((maxRefillMs / intervalMs) * limit),
    Number.MAX_SAFE_INTEGER,
  );
  checkArgument(call, "options.burst", burst, integer(1, maxBurst));
  const id = `rateLimit.${name}`;
  const [debtPerToken, refillPerMs] = [BigInt(intervalMs), BigInt(limit)];
  const maxDebt = BigInt(burst) * debtPerToken;
  const getBuckets = ({ db }: CommandContext) => db[id] as Table<Bucket>;

  function getDebt(context: CommandContext, key: string): bigint {
    const buckets = getBuckets(context);
    const bucket = buckets.get(key);
    if (bucket === undefined) return 0n;
    const [storedDebt, storedIntervalMs, ttlMs] = bucket;
    const ageMs = ttlMs - ((buckets.getExpiry(key) as number) - context.now);
    // A deploy may have changed the options since the row was written. Convert its debt to the
    // current interval, and cap it at the current burst.
    const written = divideUp(BigInt(storedDebt) * debtPerToken, BigInt(storedIntervalMs));
    const debt = (written < maxDebt ? written : maxDebt) - BigInt(ageMs) * refillPerMs;
    return debt > 0n ? debt : 0n;
  }

  // If a command fails, the store undoes its writes and calls this again, so that the take counts.
  // The undone writes may include a reset of this bucket, so the debt is read here each time.
  function addDebt(context: CommandContext, key: string, added: bigint): void {
    const total = getDebt(context, key) + added;
    const debt = total < maxDebt ? total : maxDebt;
    const ttlMs = Number(divideUp(debt, refillPerMs));
    getBuckets(context).set(key, [debt, intervalMs, ttlMs], { ttlMs });
  }

  const take = {
    input: toSchema<RateLimitRequest>(objectOf({ key: aName, cost: optional(integer(0, burst)) })),
    run(context: CommandContext, { key, cost = 1 }: RateLimitRequest): RateLimitResult {
      const before = getDebt(context, key);
      const debt = before + BigInt(cost) * debtPerToken;
      const allowed = debt <= maxDebt;
      const db = context.db as typeof context.db & WriteKeeper;
      if (allowed && cost > 0) db[keepWrite](() => addDebt(context, key, debt - before));
      const remaining = Number((maxDebt - (allowed ? debt : before)) / debtPerToken);
      const retryAfterMs = allowed ? 0 : Number(divideUp(debt - maxDebt, refillPerMs));
      return { allowed, remaining, retryAfterMs };
    },
  };
  const reset = {
    input: toSchema<string>(aName),
    run: (context: CommandContext, key: string) => void getBuckets(context).delete(key),
  };
  const module = defineModule({
    tables: { [id]: table() },
    commands: { [`${id}.take`]: take, [`${id}.reset`]: reset },
  } as object);
  return {
    ...module,
    take: toOperation(id, "commands", "take", take),
    reset: toOperation(id, "commands", "reset", reset),
  };
}
