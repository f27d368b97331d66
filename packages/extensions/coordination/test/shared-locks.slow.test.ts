import { serialize } from "node:v8";
import { sleep } from "@octopii/common";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { coordinationStore, type Lock, type Permit } from "../src/index.ts";
import type { ClaimMode } from "../src/module/types.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

async function start(limits: { maxDataBytes?: number } = {}) {
  const cluster = await startCluster(coordinationStore, { options: limits });
  /** Joins a queue without a coordinator. */
  const enqueue = async (mode: ClaimMode | undefined, wait = true) => {
    const { commands } = cluster.leader();
    const lease = await commands.leaseGrant(600_000);
    const claim = await commands.lockEnqueue({ name: "lock/x", lease, value: "", mode, wait });
    return { ...claim, lease, mode };
  };
  const readClaim = async (position: number) =>
    (await cluster.leader().queries.lockClaim(["lock/x", position])).claim;
  return {
    ...cluster,
    enqueue,
    readClaim,
    a: connectCoordinator(cluster.world, "a"),
    b: connectCoordinator(cluster.world, "b"),
  };
}

it("takes a free lock with tryLock(), and never queues for a held one", async () => {
  const { run, world, a, b, leader } = await start();
  const first = (await run(a.tryLock("x"))) as Lock;
  const nextChange = leader().watch("lockClaims").next();
  const leases = leader().watch("leases");
  const granted = leases.next();
  expect(await run(b.tryLock("x"))).toBeUndefined();
  const { key } = (await run(granted)).value;
  expect((await run(leases.next())).value).toMatchObject({ key, value: undefined });
  await run(first.release());
  expect((await run(nextChange)).value).toMatchObject({ key: ["lock/x", first.token] });
  expect((await run(b.tryLock("x")))?.token).toBeGreaterThan(first.token);

  world.network.isolate("a");
  await expect(run(a.tryLock("y"))).rejects.toMatchObject({
    code: "OCTOPII_TIMEOUT",
    message:
      'Lock "y" was not acquired within 10000 ms. The cluster is unavailable or too slow for a ttlMs of 10000.',
  });
});

it("passes the slot of a crashed holder to the first waiter", async () => {
  const { run, world, a, b } = await start();
  const semaphore = b.semaphore("x", 2);
  const kept = await run(semaphore.acquire());
  const lost = await run(a.semaphore("x", 2).acquire({ ttlMs: 1_000 }));
  expect([kept.slot, lost.slot]).toEqual([0, 1]);
  expect(await run(semaphore.tryAcquire())).toBeUndefined();
  const waiting = semaphore.acquire();
  a.process.crash();
  const next = await world.runUntilSettled(waiting, { withinMs: 1_500 });
  expect(next.slot).toBe(1);
  expect(next.token).toBeGreaterThan(lost.token);
  await run(kept.release());
  expect((await run(semaphore.tryAcquire()))?.slot).toBe(0);
});

it("holds readers behind a waiting writer, and admits them when it times out", async () => {
  const { run, world, a } = await start();
  const lock = a.readWriteLock("x");
  const first = await run(lock.read());
  expect(await run(lock.tryRead())).toBeDefined();
  expect(await run(lock.tryWrite())).toBeUndefined();
  const timeoutAt = world.now() + 1_000;
  const writer = lock.write({ timeoutMs: 1_000 }).catch((error) => error.code);
  await world.runFor(200);
  expect(await run(lock.tryRead())).toBeUndefined();
  await run(lock.read());
  expect(world.now() - timeoutAt).toBeGreaterThanOrEqual(0);
  expect(world.now() - timeoutAt).toBeLessThan(200);
  expect(await run(writer)).toBe("OCTOPII_TIMEOUT");
  first.assertHeld();
});

it("grants each permit by its caller's size while a deploy resizes a semaphore", async () => {
  const { run, a, b } = await start();
  const [small, large] = [a.semaphore("x", 1), b.semaphore("x", 2)];
  const first = await run(small.acquire());
  const second = await run(large.acquire());
  expect([first.slot, second.slot, await run(large.tryAcquire())]).toEqual([0, 1, undefined]);
  await run(first.release());
  expect(await run(small.tryAcquire())).toBeUndefined();
  const waiting = small.acquire();
  await run(second.release());
  expect((await run(waiting)).slot).toBe(0);
});

it("gives one token and distinct slots to the permits that are granted together", async () => {
  const { run, world, leader, enqueue, readClaim } = await start();
  await run(enqueue(3));
  const blocker = await run(enqueue(1));
  const waiters = [await run(enqueue(3)), await run(enqueue(3))];
  await run(leader().commands.leaseRevoke(blocker.lease));
  await world.runFor(200);
  const [first, second] = await run(Promise.all(waiters.map((one) => readClaim(one.position))));
  expect(first?.token).toBeGreaterThan(0);
  expect([first, second]).toMatchObject([1, 2].map((slot) => ({ slot, token: first?.token })));
});

it("rejects another kind until the name is unused", async () => {
  const { run, a, b } = await start();
  const expectMismatch = (call: Promise<unknown>, text: string) =>
    expect(run(call)).rejects.toMatchObject({
      code: "OCTOPII_COORDINATION_LOCK_MISMATCH",
      message: expect.stringContaining(text),
    });
  const permit = await run(a.semaphore("x", 2).acquire());
  await expectMismatch(
    b.lock("x"),
    'Lock "x" was requested as a lock, but is in use as a semaphore of size 2.',
  );
  await expectMismatch(b.tryLock("x"), "as a lock, but is in use as a semaphore");
  await run(permit.release());
  await run(b.lock("x"));
  await expectMismatch(a.readWriteLock("x").write(), "read-write lock, but is in use as a lock");
  for (const size of [0, 1.5, 10_001]) expect(() => a.semaphore("x", size)).toThrow("1 to 10000");
  await expect(
    run(a.store.commands.lockEnqueue({ name: "lock/y", lease: 1, value: "v", mode: "read" })),
  ).rejects.toMatchObject({ code: "OCTOPII_INVALID_INPUT" });
});

it.each(["stays", "crashes"])(
  "admits many readers in bounded transactions at the quota if the leader %s",
  async (how) => {
    const cluster = await start({ maxDataBytes: 1_000_000 });
    const { run, world, a, leader, enqueue, readClaim } = cluster;
    const writer = await run(enqueue("write"));
    await run(Promise.all(Array.from({ length: 1_050 }, () => enqueue("read"))));
    const blocked = [await run(enqueue("write")), await run(enqueue("read"))];
    const afterRevision = await run(a.kv.put("big", "x".repeat(1_000_000)));
    await expect(run(a.kv.put("a", ""))).rejects.toMatchObject({ code: "OCTOPII_NO_SPACE" });
    await run(leader().commands.leaseRevoke(writer.lease));
    if (how === "crashes") await cluster.crashLeader();
    const grants = new Map<number, number>();
    const changes = a.store.watch("lockClaims", { afterRevision });
    const countGrants = async (): Promise<void> => {
      for (let i = 0; i <= 1_050; i++) {
        const token = (await changes.next()).value.value?.token;
        if (token !== undefined) grants.set(token, (grants.get(token) ?? 0) + 1);
      }
    };
    await world.runUntilSettled(countGrants(), { withinMs: 3_000 });
    expect([...grants.values()]).toEqual([...Array(10).fill(100), 50]);
    for (const { position } of blocked) expect((await run(readClaim(position)))?.token).toBe(0);
  },
);

it("writes a bit for each slot of a large semaphore, and reuses the lowest free slot", async () => {
  const { run, leader, enqueue } = await start();
  const permits = await run(Promise.all(Array.from({ length: 600 }, () => enqueue(10_000))));
  expect(new Set(permits.map(({ slot }) => slot))).toEqual(new Set(permits.keys()));
  const released = permits.filter(({ slot = 0 }) => slot % 100 !== 0).reverse();
  await run(Promise.all(released.map(({ lease }) => leader().commands.leaseRevoke(lease))));
  const { claim } = await run(leader().queries.lockHolder("lock/x"));
  expect(serialize(claim).length).toBeLessThan(200);
  expect((await run(enqueue(10_000))).slot).toBe(1);
});

const kinds: [string, (ClaimMode | undefined)[]][] = [
  ["lock", [undefined]],
  ["semaphore", [3]],
  ["read-write lock", ["read", "read", "write"]],
];

/** Returns how many of the first claims hold the lock. */
function countHolders(modes: readonly (ClaimMode | undefined)[]): number {
  const [first] = modes;
  if (first === "read") return [...modes, "write"].indexOf("write");
  return Math.min(modes.length, typeof first === "number" ? first : 1);
}

it.each(kinds)(
  "matches a model of the queue under random requests and releases: %s",
  async (kind, modes) => {
    const { run, leader, enqueue, readClaim } = await start();
    const random = createRandom(kind);
    const queue: Awaited<ReturnType<typeof enqueue>>[] = [];
    let highest = 0;
    for (let step = 0; step < 150; step++) {
      if (random.between(0, 8) >= queue.length) {
        const [mode, wait] = [random.pick(modes), random.chance(3, 4)];
        const isFree = countHolders([...queue.map((one) => one.mode), mode]) > queue.length;
        const claim = await run(enqueue(mode, wait));
        expect(claim.position !== 0).toBe(wait || isFree);
        if (claim.position !== 0) queue.push({ ...claim, token: 0 });
      } else {
        const claim = random.pick(queue);
        queue.splice(queue.indexOf(claim), 1);
        await run(leader().commands.leaseRevoke(claim.lease));
      }
      const rows = await run(Promise.all(queue.map(({ position }) => readClaim(position))));
      const count = countHolders(queue.map(({ mode }) => mode));
      expect(rows.map((row) => row?.token !== 0)).toEqual(queue.map((_, index) => index < count));
      for (const [index, claim] of queue.slice(0, count).entries()) {
        if (claim.token === 0) expect(rows[index]?.token).toBeGreaterThan(highest);
        else expect(rows[index]?.token).toBe(claim.token);
        claim.token = rows[index]?.token ?? 0;
      }
      highest = Math.max(highest, ...queue.map(({ token }) => token));
      const slots = new Set(rows.map((row) => row?.slot ?? 3).filter((slot) => slot < 3));
      expect(slots.size).toBe(kind === "semaphore" ? count : 0);
    }
  },
);

it("keeps holders exclusive while holders and leaders crash", async () => {
  const { world, crashLeader } = await start();
  const random = createRandom(1);
  const holders = new Map<string, { resource: string; lock: Lock }>();
  const highest = new Map<string, number>();
  const problems: string[] = [];
  const seen = new Set<string>();
  const conflicts = (one: string, other: string): boolean =>
    one === "read" ? other === "write" : one === other || (one === "write" && other === "read");
  const work = async (name: string): Promise<void> => {
    const client = connectCoordinator(world, name);
    const [semaphore, shared] = [client.semaphore("s", 2), client.readWriteLock("rw")];
    const calls = { ...semaphore, ...shared };
    for (;;) {
      const method = random.pick(Object.keys(calls)) as keyof typeof calls;
      const lock = await calls[method]({ ttlMs: 1_000 });
      if (lock === undefined) continue;
      const resource = String((lock as Permit).slot ?? method.replace("try", "").toLowerCase());
      for (const other of holders.values())
        if (conflicts(resource, other.resource) && !other.lock.signal.aborted)
          problems.push(`${resource} was granted during ${other.resource}`);
      for (const [other, token] of highest)
        if (conflicts(resource, other) && lock.token <= token)
          problems.push(`${resource} got ${lock.token} after ${other} got ${token}`);
      highest.set(resource, Math.max(lock.token, highest.get(resource) ?? 0));
      holders.set(name, { resource, lock });
      seen.add(resource);
      await sleep(client.process.scheduler, random.between(20, 200));
      await lock.release();
    }
  };
  const startWorker = (id: number): void =>
    void work(`w${id}`).catch((error) => problems.push(String(error)));
  for (let id = 0; id < 6; id++) startWorker(id);
  const findHolder = () => [...holders].find(([, { lock }]) => !lock.signal.aborted)?.[0];
  for (let round = 0; round < 6; round++) {
    await world.runUntil(() => findHolder() !== undefined, { withinMs: 5_000 });
    const victim = findHolder() as string;
    world.process(victim).crash();
    holders.delete(victim);
    startWorker(6 + round);
    if (round % 2 === 0) await crashLeader();
    seen.clear();
    await world.runUntil(() => seen.size === 4, { withinMs: 15_000 });
  }
  expect(problems).toEqual([]);
});
