import { runCluster } from "@octopii/simulator";
import { createSimulation } from "@octopii/testing";
import { createRow, type Row } from "../row.js";

const rounds = 5;
const seedsPerRound = 20;
const eventsPerRound = 1_000_000;
const seconds = (since: number): number => (performance.now() - since) / 1_000;

/**
 * Measures events per second for the bare simulation and for whole clusters, and seeds per minute,
 * on one core.
 */
export async function benchSimulator(progress: (line: string) => void): Promise<Row[]> {
  const bare: number[] = [];
  const clusters: number[] = [];
  const seeds: number[] = [];
  // Warms up the JIT compiler.
  await clusterSeeds(1, 2 * seedsPerRound);
  for (let round = 1; round <= rounds; round++) {
    bare.push(await worldEventsPerSecond(round));
    const startedAt = performance.now();
    const events = await clusterSeeds(1 + round * 1_000, seedsPerRound);
    const took = seconds(startedAt);
    clusters.push(events / took);
    seeds.push((60 * seedsPerRound) / took);
    progress(
      `simulator, round ${round} of ${rounds}: ${JSON.stringify({ bare: bare.at(-1), clusters: clusters.at(-1), seeds: seeds.at(-1) })}`,
    );
  }
  return [
    createRow({ name: "simulator/bare-events", unit: "1/s", better: "more", samples: bare }),
    createRow({
      name: "simulator/cluster-events",
      unit: "1/s",
      better: "more",
      samples: clusters,
      goalRatio: 0.012,
      peer: { name: "the bare simulation, in this run", samples: bare },
    }),
    createRow({
      name: "simulator/cluster-seeds",
      unit: "1/min",
      better: "more",
      samples: seeds,
      goalRatio: 0.8,
      peer: {
        name: "million events of the bare simulation, in this run",
        samples: bare.map((perSecond) => (60 * perSecond) / 1e6),
      },
    }),
  ];
}

/** Measures the simulation's own overhead, using processes that only schedule timers and turns. */
async function worldEventsPerSecond(seed: number): Promise<number> {
  const world = createSimulation({ seed });
  for (const name of ["a", "b", "c", "d", "e"]) {
    const { scheduler, random } = world.process(name);
    const step = (): void => {
      if (random.chance(1, 2)) scheduler.nextTurn(step);
      else scheduler.setTimer(random.between(1, 20), step);
    };
    step();
  }
  const startedAt = performance.now();
  await world.runUntil(() => world.events >= eventsPerRound, {
    withinMs: Number.MAX_SAFE_INTEGER,
    maxEvents: 2 * eventsPerRound,
  });
  return world.events / seconds(startedAt);
}

/**
 * Runs `count` seeds and returns their total number of events. Throws if a seed fails, because its
 * timing would be meaningless.
 */
async function clusterSeeds(first: number, count: number): Promise<number> {
  let events = 0;
  for (let seed = first; seed < first + count; seed++) {
    const result = await runCluster({ seed, profile: "nightly" });
    if (result.failure !== null)
      throw new Error(
        `Seed ${seed} failed: ${result.failure.message}. Run pnpm sim --seed ${seed}.`,
      );
    events += result.events;
  }
  return events;
}
