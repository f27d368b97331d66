import { randomFillSync } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** The calls of one round. `peers/etcd/round.go` implements the same load for etcd. */
export interface Load {
  /** A transfer reads and writes two rows in one transaction. etcd's client has none. */
  readonly operation: "put" | "get" | "transfer";
  readonly valueBytes: number;
  /** The number of keys. Calls cycle through them in order, and continue in the next round. */
  readonly keys: number;
  /** The number of callers, each of which waits for its previous call. */
  readonly inFlight: number;
  /** If set, calls start at this rate regardless of responses, and `inFlight` is ignored. */
  readonly ratePerSecond?: number;
}

/** Returns the load of `inFlight` callers that put 256-byte values. */
export function createSmallPuts(inFlight: number): Load {
  return { operation: "put", valueBytes: 256, keys: 100_000, inFlight };
}

export interface Round extends Load {
  readonly durationMs: number;
}

export interface RoundResult {
  readonly successes: number;
  readonly failures: number;
  readonly perSecond: number;
  readonly p50Ms: number;
}

interface Target {
  /** Replaces all data with these keys before a round, if their number affects the speed. */
  fill?(keys: string[]): Promise<unknown>;
  put?(key: string, value: Uint8Array): Promise<unknown>;
  get?(key: string): Promise<unknown>;
  transfer?(from: string, to: string): Promise<unknown>;
}

/** Makes one call. Each has a higher `index`, and a result of undefined is a failure. */
type Send = (index: number) => Promise<unknown>;

/** The latency recorded for a failed call, so that failing fast improves no percentile. */
const failedCallMs = 10_000;
let nextKey = 0;

/** Reads one round per line and prints its result. Returns when the input is closed. */
export async function serveRounds(target: Target): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const round = JSON.parse(line) as Round;
    const result = await runRound(round, await prepareOperation(round, target));
    process.stdout.write(`${JSON.stringify(result)}\n`);
  }
}

/** Before a round of gets, writes the keys that it will read. */
async function prepareOperation(round: Round, target: Target): Promise<Send> {
  const value = randomFillSync(new Uint8Array(round.valueBytes));
  const getKey = (index: number): string => String(index % round.keys).padStart(8, "0");
  const { put, get, transfer } = target;
  await target.fill?.(Array.from({ length: round.keys }, (_, index) => getKey(index)));
  // Concurrent transfers use different rows, so that no system waits for locks.
  if (round.operation === "transfer" && transfer !== undefined)
    return (index) => transfer(getKey(2 * index), getKey(2 * index + 1));
  if (round.operation === "transfer" || put === undefined)
    throw new Error(`This contender has no ${round.operation}.`);
  const write: Send = (index) => put(getKey(index), value);
  if (round.operation === "put") return write;
  if (get === undefined) throw new Error("This contender has no get.");
  await Promise.all(Array.from({ length: round.keys }, (_, index) => write(index)));
  return (index) => get(getKey(index));
}

export async function runRound(
  round: Pick<Round, "inFlight" | "ratePerSecond" | "durationMs">,
  send: Send,
): Promise<RoundResult> {
  const latencies: number[] = [];
  let failures = 0;
  /** Makes one call, and more until `until`. The first call's latency starts at `since`. */
  const call = async (since: number, until: number): Promise<void> => {
    let startedAt = since;
    do {
      try {
        if ((await send(nextKey++)) === undefined) throw new Error("The key is missing.");
        const now = performance.now();
        latencies.push(now - startedAt);
        startedAt = now;
      } catch (error) {
        if (failures++ === 0) process.stderr.write(`A call failed: ${error}\n`);
        latencies.push(failedCallMs);
        await sleep(1);
        startedAt = performance.now();
      }
    } while (startedAt < until);
  };
  const callers: Promise<void>[] = [];
  const start = performance.now();
  const end = start + round.durationMs;
  if (round.ratePerSecond === undefined) {
    while (callers.length < round.inFlight) callers.push(call(performance.now(), end));
  } else {
    // Latency starts when a call is due, so a stall also counts for the calls that it delays.
    for (let due = start; due < end; due += 1_000 / round.ratePerSecond) {
      while (performance.now() < due) await sleep(due - performance.now());
      callers.push(call(due, 0));
    }
  }
  await Promise.all(callers);
  const successes = latencies.length - failures;
  const perSecond = (successes * 1_000) / (performance.now() - start);
  const sorted = Float64Array.from(latencies).sort();
  return { successes, failures, perSecond, p50Ms: sorted[sorted.length >> 1] as number };
}
