import { defaultTiming } from "@octopii/test-helpers/simulated-cluster";
import { expect } from "vitest";
import { keyValueClient } from "../../src/index.ts";
import { createContent, startFiles } from "./support.ts";

export interface Link {
  readonly mbits: number;
  readonly roundTripMs: number;
}

export interface Burst extends Link {
  readonly count: number;
  readonly size: number;
  readonly caller?: "leader" | "follower";
  readonly maxClusterVersion?: number;
}

const toLinkOptions = ({ mbits, roundTripMs }: Link) => ({
  bytesPerSecond: mbits * 125_000,
  minDelayMs: roundTripMs / 2,
});

/** Starts three members with the default timing. */
export async function startLinked(link: Link, maxClusterVersion?: number) {
  const cluster = await startFiles({
    options: defaultTiming,
    dependencies: maxClusterVersion === undefined ? {} : { maxClusterVersion },
    simulation: { network: toLinkOptions(link) },
  });
  const setLinks = (next: Link): void => {
    for (const from of ["n1", "n2", "n3"])
      for (const to of ["n1", "n2", "n3"])
        if (from !== to) cluster.world.network.configureLink(from, to, toLinkOptions(next));
  };
  return { ...cluster, setLinks };
}

/**
 * Puts all files at once, while their node sends one command after another. Expects that no call
 * fails, that no election occurs, and that the commands stay fast on a fast link.
 */
export async function expectHarmlessBurst(burst: Burst): Promise<void> {
  const { count, size, mbits, roundTripMs, caller = "leader" } = burst;
  const cluster = await startLinked(burst, burst.maxClusterVersion);
  const { world, sleep, leader } = cluster;
  const node = cluster[caller]();
  const { term } = leader().status();
  const client = keyValueClient(node);
  await cluster.run(client.put("key", new Uint8Array(1)));
  let isRunning = true;
  let slowestMs = 0;
  async function sendCommands(): Promise<void> {
    while (isRunning) {
      const sentAt = world.now();
      await client.put("key", new Uint8Array(1));
      slowestMs = Math.max(slowestMs, world.now() - sentAt);
      await sleep(mbits < 100 ? 500 : 10);
    }
  }
  const content = createContent(size);
  const puts = Array.from({ length: count }, (_, at) => node.files.put(`${at}`, content));
  const all = Promise.all(puts).finally(() => (isRunning = false));
  await world.runUntilSettled(Promise.all([all, sendCommands()]), { withinMs: 1_000_000 });
  // The simulated link has one unlimited queue, in which a larger file alone outlasts a heartbeat.
  if (size / (mbits * 125) < 500) expect(leader().status().term).toBe(term);
  if (mbits >= 100) expect(slowestMs).toBeLessThanOrEqual(5 * roundTripMs + 100);
}
