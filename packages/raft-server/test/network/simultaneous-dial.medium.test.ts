import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { findConnectionProblems, TestPeer } from "../support/test-peer.ts";

const ids = [1, 2, 3];
const members = ids.map((id) => ({ id, address: `n${id}:7000` }));
const superseded = 2;

const makeWorld = (seed: number): World =>
  createSimulation({
    seed,
    network: { minDelayMs: 0.1, meanDelayMs: 5 },
    transport: { idleTimeoutMs: 1_000 },
  });

const createTestPeer = (process: SimulatedProcess, id: number): TestPeer =>
  new TestPeer(id, {
    transport: process.transport,
    clock: process.clock,
    scheduler: process.scheduler,
    random: process.random.fork("reconnect"),
  });

/** Starts members that listen, and dial each other at random times. */
async function startPeers(world: World): Promise<TestPeer[]> {
  const testPeers = ids.map((id) =>
    createTestPeer(
      world.process(`n${id}`, { identity: { name: `n${id}`, cluster: "test", nodeId: id } }),
      id,
    ),
  );
  await world.runUntilSettled(
    Promise.all(testPeers.map((one, i) => one.listen(members[i]?.address ?? ""))),
  );
  for (const one of testPeers)
    world
      .process(`n${one.id}`)
      .scheduler.setTimer(world.random.below(10), () => one.setMembers(members));
  return testPeers;
}

/** Makes every member send to every other member every `everyMs`. */
function sendPeriodically(
  world: World,
  everyMs: number,
  testPeers: () => readonly TestPeer[],
): void {
  world.scheduler().setTimer(everyMs, () => {
    for (const one of testPeers()) for (const id of ids) if (id !== one.id) one.sendNext(id);
    sendPeriodically(world, everyMs, testPeers);
  });
}

describe("members that dial each other", () => {
  it("agree on one connection without losing messages or reporting a failure", async () => {
    let supersededCount = 0;
    let byHigher = 0;
    for (let seed = 0; seed < 60; seed++) {
      const world = makeWorld(seed);
      const testPeers = await startPeers(world);
      sendPeriodically(world, 2, () => testPeers);
      await world.runFor(300);
      expect(findConnectionProblems(testPeers), `seed ${seed}`).toEqual([]);
      const closes = testPeers.flatMap((one) => one.closes);
      expect(closes.filter(({ code }) => code !== superseded)).toEqual([]);
      supersededCount += closes.length;
      byHigher += testPeers.flatMap((one) =>
        [...one.openConnections.values()].filter(
          ({ dialed, peer }) => dialed && (peer ?? 0) < one.id,
        ),
      ).length;
      expect(testPeers.flatMap((one) => one.unreachable)).toEqual([]);
      // The latest messages are still in flight, so compare only what has been sent so far.
      const sentSoFar = testPeers.map(
        (one) => new Map([...one.sent].map(([to, numbers]) => [to, [...numbers]])),
      );
      await world.runFor(200);
      for (const [i, one] of testPeers.entries()) {
        for (const other of testPeers) {
          if (other === one) continue;
          const numbers = sentSoFar[i]?.get(other.id) ?? [];
          expect(numbers.length).toBeGreaterThan(50);
          expect(other.received.get(one.id)?.slice(0, numbers.length)).toEqual(numbers);
        }
      }
      expect(testPeers.flatMap((one) => one.closes)).toHaveLength(closes.length);
    }
    // Check that the seeds cover superseded connections, and surviving connections that were dialed
    // by the higher ID.
    expect(supersededCount).toBeGreaterThan(20);
    expect(byHigher).toBeGreaterThan(20);
  });

  it("agree again after partitions, half-open connections and restarts", async () => {
    for (let seed = 0; seed < 25; seed++) {
      const world = makeWorld(seed);
      const testPeers = await startPeers(world);
      sendPeriodically(world, 20, () => testPeers);
      const random = world.random.fork("faults");
      for (let round = 0; round < 6; round++) {
        await world.runFor(random.below(300));
        const victim = random.below(ids.length);
        const process = world.process(`n${victim + 1}`);
        switch (random.below(3)) {
          case 0: {
            const fault = world.network.isolate(
              process.name,
              random.chance(1, 2) ? "both" : random.chance(1, 2) ? "in" : "out",
            );
            world.scheduler().setTimer(random.below(3_000), () => fault.heal());
            break;
          }
          case 1:
            process.pause();
            world.scheduler().setTimer(random.below(3_000), () => process.resume());
            break;
          default: {
            const restarted = createTestPeer(process.restart(), victim + 1);
            testPeers[victim] = restarted;
            void restarted
              .listen(members[victim]?.address ?? "")
              .then(() => restarted.setMembers(members));
          }
        }
      }
      await world.runFor(4_000);
      world.network.heal();
      await world.runFor(5_000);
      expect(findConnectionProblems(testPeers), `seed ${seed}`).toEqual([]);
      const before = testPeers.flatMap((one) => one.closes).length;
      await world.runFor(2_000);
      expect(
        testPeers.flatMap((one) => one.closes),
        `seed ${seed}`,
      ).toHaveLength(before);
    }
  });
});
