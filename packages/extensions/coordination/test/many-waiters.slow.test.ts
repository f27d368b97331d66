import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it, vi } from "vitest";
import { coordinationStore, type Lock } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

const ttlMs = 2_000;

/** Starts a holder, and a second process with `count` waiters that have waited for two TTLs. */
async function start(count: number) {
  const cluster = await startCluster(coordinationStore, { options: { tickMs: 100 } });
  const { world, run, leader } = cluster;
  const [a, b] = [connectCoordinator(world, "a"), connectCoordinator(world, "b")];
  const held = await run(a.lock("x", { ttlMs }));
  const order: number[] = [];
  const waiters = Array.from({ length: count }, async (_, index) => {
    const lock: Lock = await b.lock("x", { ttlMs });
    order.push(index);
    await lock.release();
  });
  await world.runFor(2 * ttlMs);
  const getRevision = async () => (await run(leader().queries.lockHolder("lock/x"))).revision;
  return { ...cluster, a, b, held, order, waiters, getRevision };
}

it("writes no more for 150 waiters than for 3, and grants in their order", async () => {
  const writes: number[] = [];
  for (const count of [3, 150]) {
    const { world, run, held, order, waiters, getRevision } = await start(count);
    const before = await getRevision();
    await world.runFor(5 * ttlMs);
    writes.push((await getRevision()) - before);
    await run(Promise.all([held.release(), ...waiters]));
    expect(order).toEqual([...waiters.keys()]);
    // No lease is left, so the writes stop.
    await world.runFor(5 * ttlMs);
    const idle = await getRevision();
    await world.runFor(5 * ttlMs);
    expect(await getRevision()).toBe(idle);
  }
  expect(writes[1]).toBeLessThanOrEqual(1.2 * (writes[0] as number));
});

it.each(["before", "after"])(
  "skips the waiters of a dead process within a TTL, if the holder releases %s their expiry",
  async (when) => {
    const { world, run, a, b, held } = await start(150);
    const next = a.lock("x", { ttlMs });
    b.process.crash();
    const diedAt = world.now();
    await world.runFor(when === "before" ? ttlMs / 2 : ttlMs + 500);
    await run(held.release());
    await run(next);
    expect(world.now() - diedAt).toBeLessThan(ttlMs + 1_500);
  },
);

it("queues the waiters again after their session has expired in a partition", async () => {
  const { world, run, held, order, waiters } = await start(5);
  const fault = world.network.isolate("b");
  await world.runFor(3 * ttlMs);
  fault.heal();
  await world.runFor(3 * ttlMs);
  await run(Promise.all([held.release(), ...waiters]));
  expect(order).toHaveLength(5);
});

it("grants to parked waiters whose watch has stalled", async () => {
  const { world, run, held } = await start(0);
  const stalled = connectCoordinator(world, "c");
  vi.spyOn(stalled.store, "watch").mockImplementation(async function* () {
    yield await new Promise<never>(() => undefined);
  });
  const waiters = Array.from({ length: 5 }, async () => {
    await (await stalled.lock("x", { ttlMs })).release();
  });
  await world.runFor(2 * ttlMs);
  const releasedAt = world.now();
  await run(Promise.all([held.release(), ...waiters]));
  expect(world.now() - releasedAt).toBeLessThan(2 * ttlMs);
});

it("does not let two waiters keep each other alive", async () => {
  const { run, a } = await start(0);
  const { leaseGrant, lockEnqueue, leasePark } = a.store.commands;
  const [lease, session] = [await run(leaseGrant(ttlMs)), await run(leaseGrant(ttlMs))];
  await run(lockEnqueue({ name: "lock/x", lease, value: "" }));
  expect(await run(leasePark({ lease, session: lease }))).toBe(false);
  expect(await run(leasePark({ lease, session }))).toBe(true);
  await expect(run(lockEnqueue({ name: "lock/x", lease: session, value: "" }))).rejects.toThrow(
    /session of other waiters/,
  );
});

it("removes the waiters that time out in an outage, while another keeps the session", async () => {
  const { world, run, a, b, held, powerCycle } = await start(0);
  await run(a.lock("other", { ttlMs: 600_000 }));
  void b.lock("other", { ttlMs });
  for (let i = 0; i < 20; i++) b.lock("x", { ttlMs, timeoutMs: 3_000 }).catch(() => undefined);
  await world.runFor(ttlMs);
  await powerCycle([1, 2, 3], 5_000);
  const startedAt = world.now();
  await run(Promise.all([held.release(), a.lock("x", { ttlMs })]));
  expect(world.now() - startedAt).toBeLessThan(2 * ttlMs);
});
