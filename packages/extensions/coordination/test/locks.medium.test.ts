import { AsyncLocalStorage } from "node:async_hooks";
import type { Tracing } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { coordinationStore, createCoordinator } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

const notHeld = expect.objectContaining({ code: "OCTOPII_COORDINATION_NOT_HELD" });

async function start() {
  const cluster = await startCluster(coordinationStore);
  return {
    ...cluster,
    a: connectCoordinator(cluster.world, "a"),
    b: connectCoordinator(cluster.world, "b"),
  };
}

it("grants a lock in request order, and changes only the next waiter's row", async () => {
  const { run, world, a, b, leader } = await start();
  const first = await run(a.lock("x"));
  const order: number[] = [];
  const waiters: Promise<void>[] = [];
  const wait = async (index: number): Promise<void> => {
    await using lock = await (index % 2 ? a : b).lock("x");
    expect(lock.token).toBeGreaterThan(first.token);
    order.push(index);
  };
  for (const index of [0, 1, 2, 3]) {
    waiters.push(wait(index));
    await world.runFor(200);
  }
  expect(order).toEqual([]);
  const changes = leader().watch("lockClaims");
  const next = changes.next();
  const releasedAt = world.now();
  await run(Promise.all([first.release(), ...waiters]));
  expect(order).toEqual([0, 1, 2, 3]);
  expect(world.now() - releasedAt).toBeLessThan(1_000);
  const revisions = [await next, await run(changes.next()), await run(changes.next())];
  expect(new Set(revisions.map(({ value }) => value.modRevision)).size).toBe(2);
  expect(first.assertHeld).toThrow(notHeld);
});

it("aborts a partitioned holder before the next one starts", async () => {
  const { run, world, a, b } = await start();
  const first = await run(a.lock("x", { ttlMs: 1_000 }));
  await world.runFor(3_000);
  first.assertHeld();
  world.network.isolate("a");
  const second = await run(b.lock("x"));
  expect(first.signal.reason).toEqual(notHeld);
  expect(second.token).toBeGreaterThan(first.token);
  await run(first.release());
});

it("fails assertHeld() after a blocked event loop, before any timer runs", async () => {
  const { run, world, a } = await start();
  const lock = await run(a.lock("x", { ttlMs: 1_000 }));
  a.process.pause();
  await world.runFor(1_000);
  expect(lock.signal.aborted).toBe(false);
  expect(lock.assertHeld).toThrow(notHeld);
  expect(lock.signal.aborted).toBe(true);
});

it("counts the deadline from when the keep-alive was sent", async () => {
  const { run, world, a } = await start();
  const sent: number[] = [];
  const leaseKeepAlive = () => {
    sent.push(world.now());
    return new Promise((resolve) => {
      if (sent.length === 1) a.process.scheduler.setTimer(900, () => resolve({ token: 0 }));
    });
  };
  const commands = { leaseGrant: a.store.commands.leaseGrant, leaseKeepAlive };
  const slow = createCoordinator({ commands } as never, a.process);
  const lease = await run(slow.grantLease({ ttlMs: 3_000 }));
  await world.runUntil(() => lease.signal.aborted, { withinMs: 10_000 });
  expect(world.now() - (sent[0] ?? 0)).toBeCloseTo(2_940, -1);
});

it("leaves no waiter after a timeout, an abort with unknown outcome, or close()", async () => {
  const { run, world, a, b } = await start();
  const options = { ttlMs: 600_000 };
  const held = await run(a.lock("x", options));
  await expect(run(b.lock("x", { ...options, timeoutMs: 300 }))).rejects.toMatchObject({
    code: "OCTOPII_TIMEOUT",
  });
  // Aborts at each stage of the requests, with the responses cut off.
  for (let delayMs = 0; delayMs < 40; delayMs += 4) {
    const controller = new AbortController();
    const attempt = b.lock("x", { ...options, signal: controller.signal }).catch((error) => error);
    await world.runFor(delayMs);
    for (const node of ["n1", "n2", "n3"]) world.network.clog(node, "b");
    await world.runFor(50);
    controller.abort("stop");
    world.network.heal();
    expect(await run(attempt)).toBe("stop");
  }
  const c = connectCoordinator(world, "c");
  const closed = c.lock("x", options).catch((error) => error.code);
  await world.runFor(200);
  await run(c.close());
  expect(await run(closed)).toBe("OCTOPII_CLOSED");
  await run(held.release());
  await run(a.lock("x", { timeoutMs: 1_000 }));
});

it("reports no other call's outcome after an abort", async () => {
  const { run, world, a, b } = await start();
  await run(a.lock("x"));
  const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
  const controller = new AbortController();
  const { signal } = controller;
  const call = () => b.lock("x", { signal }).catch((error: unknown) => error);
  const pending = call();
  await world.runFor(100);
  controller.abort(cause);
  for (const one of [pending, call()])
    expect(await run(one)).toMatchObject({ name: "AbortError", cause });
});

it("queues few releases ahead of a keep-alive, and ends each within its TTL", async () => {
  const { run, world, a } = await start();
  let [inFlight, maxInFlight] = [0, 0];
  const leaseRevoke: typeof a.store.commands.leaseRevoke = (...input) => {
    maxInFlight = Math.max(maxInFlight, ++inFlight);
    return a.store.commands.leaseRevoke(...input).finally(() => inFlight--);
  };
  const { leaseGrant, leaseKeepAlive } = a.store.commands;
  const commands = { leaseGrant, leaseKeepAlive, leaseRevoke };
  const counted = createCoordinator({ commands } as never, a.process);
  const grant = (ttlMs: number) => counted.grantLease({ ttlMs });
  const leases = await run(Promise.all(Array.from({ length: 600 }, () => grant(600_000))));
  await run(Promise.all(leases.splice(300).map((lease) => lease.revoke())));
  expect(maxInFlight).toBe(256);

  const short = await run(grant(500));
  world.network.isolate("a");
  for (const lease of leases) void lease[Symbol.asyncDispose]();
  await world.runUntilSettled(Promise.resolve(short[Symbol.asyncDispose]()), { withinMs: 1_000 });
});

it("keeps a holder and its waiters across a failover", async () => {
  const { run, world, a, b, isolateLeader } = await start();
  const held = await run(a.lock("x"));
  const waiting = b.lock("x");
  await world.runFor(200);
  isolateLeader();
  await world.runFor(12_000);
  held.assertHeld();
  await run(held.release());
  expect((await run(waiting)).token).toBeGreaterThan(held.token);
});

it("queues a waiter again whose lease expired in a partition", async () => {
  const { run, world, a, b } = await start();
  const held = await run(a.lock("x"));
  const waiting = b.lock("x", { ttlMs: 1_000 });
  await world.runFor(200);
  world.network.isolate("b");
  await run(held.release());
  await world.runFor(3_000);
  world.network.heal();
  (await run(waiting)).assertHeld();
});

it("elects candidates in turn and reports each leader to an observer", async () => {
  const { run, world, a, b } = await start();
  const seen: unknown[] = [];
  const observing = (async () => {
    for await (const leader of b.observe("e")) seen.push(leader?.value);
  })();
  await world.runUntil(() => seen.length === 1);
  const first = await run(a.campaign("e", "A"));
  const second = b.campaign("e", "B");
  await world.runFor(200);
  expect(await run(b.getLeader("e"))).toEqual({ value: "A", token: first.token });
  await run(first.resign());
  await run((await run(second)).resign());
  await world.runFor(500);
  await run(Promise.all([b.close(), observing]));
  expect(seen).toEqual([undefined, "A", "B", undefined]);
});

it("ends an observer and a watch that wait for a change when their block ends", async () => {
  const { run, b } = await start();
  async function leaveWaiting() {
    await using leaders = b.observe("e");
    await using events = b.kv.watch({ progress: true });
    const iterators = [leaders[Symbol.asyncIterator](), events[Symbol.asyncIterator]()];
    await Promise.all(iterators.map((one) => one.next()));
    return iterators.map((one) => one.next());
  }
  const steps = await run(leaveWaiting().then((reads) => Promise.all(reads)));
  expect(steps.map(({ done }) => done)).toEqual([true, true]);
});

it("rejects a candidate whose value could make the handover too large to commit", async () => {
  const { run, a } = await start();
  const value = "v".repeat(4_097);
  await expect(run(a.campaign("e", value))).rejects.toThrow("at most 4096 bytes");
  const lease = await run(a.store.commands.leaseGrant(1_000));
  await expect(
    run(a.store.commands.lockEnqueue({ name: "election/e", lease, value })),
  ).rejects.toMatchObject({ code: "OCTOPII_INVALID_INPUT" });
  await run(a.campaign("e", value.slice(1)));
});

it("sends keep-alives outside the async context of the request that took the lock", async () => {
  const request = new AsyncLocalStorage<string>();
  const seen = new Map<string, string | undefined>();
  const tracing: Tracing = {
    trace({ name }, send) {
      seen.set(name, request.getStore());
      return send(undefined);
    },
  };
  const options = { tracing };
  const { run, world, leader, leaderProcess } = await startCluster(coordinationStore, { options });
  const { clock, scheduler } = leaderProcess();
  await request.run("POST", async () => {
    await run(createCoordinator(leader(), { clock, scheduler }).lock("a", { ttlMs: 3_000 }));
    await world.runUntil(() => seen.has("commands.leaseKeepAlive"));
  });
  expect(seen.get("commands.lockEnqueue")).toBe("POST");
  expect(seen.get("commands.leaseKeepAlive")).toBeUndefined();
});

it("grants a higher token than those that a restore has discarded", async () => {
  const { run, world, a, node, restore } = await start();
  await run(node(1).backup("/a.backup"));
  const lost = await run(a.lock("x"));
  await run(a.close());
  await restore("/a.backup", "/restored");
  const next = await run(connectCoordinator(world, "c").lock("x"));
  expect(next.token).toBeGreaterThan(lost.token);
});
