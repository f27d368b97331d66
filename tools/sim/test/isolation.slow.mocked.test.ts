import { expect, it, onTestFinished, vi } from "vitest";
import {
  systemClock,
  systemRandom,
  systemScheduler,
} from "../../../packages/internal/system/src/index.ts";
import { runCluster } from "../run-cluster.ts";

// A dependency that is not injected falls back to the system implementation. Trace hashes rarely
// reveal this: log ids once came from the system and changed only one seed in 2,000.
// The spies count every caller in the process, so this file runs in a process of its own.
it("never uses the system clock, scheduler or randomness (swarm, seed 219963)", {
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
