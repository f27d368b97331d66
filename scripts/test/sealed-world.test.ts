import { expect, it, onTestFinished, vi } from "vitest";
import { runCluster } from "../../packages/simulator/src/index.js";
import { systemClock, systemRandom, systemScheduler } from "../../packages/system/src/index.js";

// A port that is not passed on falls back to the system's. Hashes hardly show that: log ids came from it, and changed one seed in two thousand.
it("has no simulated cluster ask the system for time, turns or randomness (swarm, seed 219963)", {
  timeout: 60_000,
}, async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const spies = [
    ...(["now", "wallTime"] as const).map((name) => vi.spyOn(systemClock, name)),
    ...(["setTimer", "nextTurn"] as const).map((name) => vi.spyOn(systemScheduler, name)),
    ...(["uint32", "bytes"] as const).map((name) => vi.spyOn(systemRandom, name)),
  ];
  await runCluster({ seed: 219_963 });
  await runCluster({
    seed: 1,
    plan: { operations: 60, learners: 1, remoteClients: 2, meanMsBetweenShipments: 100 },
  });
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0, 0, 0, 0]);
});
