import { sleep } from "@octopii/common";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { DestinationError, limitOperations } from "../src/limit-operations.ts";
import { deleteObjects } from "../src/run-concurrently.ts";
import { collect } from "./support/destination-contract.ts";

const bytes = Uint8Array.of(1);
const listNames = (length: number): string[] => Array.from({ length }, (_, at) => `1/files/${at}`);

/** A bucket that responds after `latencyMs`, and refuses a request if `refuses` returns true. */
function create() {
  const world = createSimulation({ seed: 1 });
  const { scheduler, random } = world.process("leader");
  const stored = new MemoryDestination();
  const stopping = new AbortController();
  const limited = limitOperations(stored, scheduler, stopping.signal);
  const bucket = {
    latencyMs: 20,
    refuses: (_operation: string, _name: string): boolean => false,
    createError: (): Error => new DestinationError("403"),
    refused: 0,
    running: 0,
    peak: 0,
  };
  stored.before = async (operation, name) => {
    bucket.peak = Math.max(bucket.peak, ++bucket.running);
    await sleep(scheduler, bucket.latencyMs);
    bucket.running--;
    if (!bucket.refuses(operation, name)) return;
    bucket.refused++;
    throw bucket.createError();
  };
  /** Repeats a request without a pause of its own. */
  async function insist(request: () => Promise<unknown>): Promise<void> {
    while (!stopping.signal.aborted && (await request().then(() => false, Boolean)));
  }
  const putAll = (count: number) =>
    Promise.all(listNames(count).map((name) => insist(() => limited.put(name, bytes))));
  async function measureMs(work: Promise<unknown>): Promise<number> {
    const startedAt = world.now();
    await world.runUntilSettled(work);
    return world.now() - startedAt;
  }
  return { world, scheduler, random, stored, stopping, limited, bucket, insist, putAll, measureMs };
}

it("limits uploads, downloads and deletions together", async () => {
  const { limited, bucket, measureMs } = create();
  const send = (name: string) => [
    limited.put(name, bytes),
    limited.get(name),
    limited.delete(name),
  ];
  expect(await measureMs(Promise.all(listNames(64).flatMap(send)))).toBe(6 * 20);
  expect(bucket.peak).toBe(32);
});

it.for([DestinationError, Error])(
  "sends one request in 5 s to a bucket that refuses all, and recovers (%#)",
  async (Refusal) => {
    const { world, limited, bucket, insist, putAll, measureMs } = create();
    Object.assign(bucket, { refuses: () => true, createError: () => new Refusal("refused") });
    const done = Promise.all([
      putAll(200),
      insist(() => limited.delete("1/log/old")),
      insist(() => collect(limited.list("1/files"))),
    ]);
    await world.runFor(20_000);
    expect(bucket.refused).toBeLessThan(100);
    bucket.refused = 0;
    await world.runFor(60_000);
    // The listing does not wait for the other request.
    expect(bucket.refused).toBeLessThanOrEqual(2 * 12);
    bucket.refuses = () => false;
    expect(await measureMs(done)).toBeLessThan(7_000);
  },
);

it("keeps the backoff of refused files while the log is accepted", async () => {
  const { world, scheduler, limited, bucket, putAll, measureMs } = create();
  bucket.refuses = (_, name) => name.includes("/files/");
  void putAll(200);
  await world.runFor(20_000);
  bucket.refused = 0;
  for (let count = 0; count < 12; count++) {
    expect(await measureMs(limited.put(`1/log/${count}`, bytes))).toBe(20);
    await measureMs(sleep(scheduler, 5_000));
  }
  expect(bucket.refused).toBeLessThan(40);
});

it("passes an object that is always refused", async () => {
  const { world, stored, bucket, putAll } = create();
  bucket.refuses = (_, name) => name.endsWith("/0");
  void putAll(500);
  await world.runFor(1_000);
  expect(stored.objects.size).toBe(499);
});

it.for([
  [10, 1_000],
  [2, 120_000],
] as const)("makes progress if one request in %i fails", async ([ratio, maxMs]) => {
  const { random, bucket, putAll, measureMs } = create();
  bucket.refuses = () => random.chance(1, ratio);
  expect(await measureMs(putAll(200))).toBeLessThan(maxMs);
});

it("adapts to a bucket that throttles", async () => {
  const { bucket, putAll, measureMs } = create();
  bucket.refuses = () => bucket.running >= 4;
  expect(await measureMs(putAll(200))).toBeLessThan(5_000);
  expect(bucket.refused).toBeLessThan(200);
});

it("counts requests that fail together once", async () => {
  const { world, limited, bucket, measureMs } = create();
  Object.assign(bucket, { refuses: () => world.now() <= 20, createError: () => new Error("503") });
  const puts = listNames(32).map((name) => limited.put(name, bytes));
  expect(await measureMs(Promise.all(puts))).toBeLessThan(200);
  expect(bucket.refused).toBe(32);
});

it.for([
  [10_000, "fulfilled"],
  [Infinity, "rejected"],
] as const)("ends concurrent reads soon after an outage of %d ms", async ([outageMs, status]) => {
  const { world, limited, bucket, measureMs } = create();
  bucket.refuses = () => world.now() < outageMs;
  bucket.createError = () => new Error("503");
  const reads = Promise.allSettled(listNames(32).map((name) => limited.get(name)));
  expect(await measureMs(reads)).toBeLessThan(20_000);
  const reason = expect.objectContaining({ message: "503" });
  for (const read of await reads)
    expect(read).toEqual(status === "rejected" ? { status, reason } : { status, value: null });
});

it("sends the log, the head and a listing while parts fill the limit", async () => {
  const { world, limited, bucket, putAll, measureMs } = create();
  bucket.latencyMs = 30_000;
  void putAll(100);
  await world.runFor(1);
  bucket.latencyMs = 20;
  const requests = [limited.put("1/log/1", bytes), limited.getHead(), collect(limited.list(""))];
  expect(await measureMs(Promise.all(requests))).toBe(20);
});

it("sends fewer requests at once on a slow link", async () => {
  const { world, bucket, putAll } = create();
  bucket.latencyMs = 20_000;
  void putAll(100);
  await world.runFor(50_000);
  expect(bucket.running).toBe(4);
});

it("rejects the waiting requests when it stops", async () => {
  const { world, limited, stopping, bucket } = create();
  const reads = Promise.allSettled(listNames(100).map((name) => limited.get(name)));
  await world.runFor(1);
  stopping.abort("stopped");
  await world.runFor(100);
  expect(await reads).toEqual(Array(100).fill({ status: "rejected", reason: "stopped" }));
  expect(bucket.peak).toBe(32);
});

it("deletes in parallel, and only once if the bucket refuses it", async () => {
  const { limited, stored, bucket, putAll, measureMs } = create();
  bucket.refuses = (operation) => operation === "delete";
  await measureMs(putAll(320));
  await expect(measureMs(deleteObjects(limited, listNames(320)))).rejects.toThrow("403");
  expect(bucket.refused).toBe(1);
  expect(await measureMs(limited.put("1/files/0", bytes))).toBe(20);
  bucket.refuses = () => false;
  expect(await measureMs(deleteObjects(limited, listNames(320)))).toBeLessThanOrEqual(12 * 20);
  expect(stored.objects.size).toBe(0);
});
