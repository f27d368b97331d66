import { runCluster } from "@octopii/simulator";
import { createSimulation } from "@octopii/testing";
import { type Row, rowOf } from "../row.js";

const rounds = 5;
const seedsPerRound = 20;
const eventsPerRound = 1_000_000;
const seconds = (since: number): number => (performance.now() - since) / 1_000;

/** The simulated world by itself, and with whole nodes in it: events per second, and seeds, on one core. */
export async function benchSimulator(progress: (line: string) => void): Promise<Row[]> {
  const bare: number[] = [];
  const clusters: number[] = [];
  const seeds: number[] = [];
  // The first seeds compile the nodes' code.
  await clusterSeeds(1, 2 * seedsPerRound);
  for (let round = 1; round <= rounds; round++) {
    bare.push(await worldEventsPerSecond(round));
    const begun = performance.now();
    const events = await clusterSeeds(1 + round * 1_000, seedsPerRound);
    const took = seconds(begun);
    clusters.push(events / took);
    seeds.push((60 * seedsPerRound) / took);
    progress(
      `simulator, round ${round} of ${rounds}: ${JSON.stringify({ bare: bare.at(-1), clusters: clusters.at(-1), seeds: seeds.at(-1) })}`,
    );
  }
  return [
    rowOf({ name: "simulator/events-of-a-bare-world", unit: "1/s", better: "more", samples: bare }),
    rowOf({
      name: "simulator/events-of-whole-clusters",
      unit: "1/s",
      better: "more",
      samples: clusters,
      goal: 250_000,
    }),
    rowOf({
      name: "simulator/seeds-of-whole-clusters",
      unit: "1/min",
      better: "more",
      samples: seeds,
      goal: 300,
    }),
  ];
}

/** Processes that do nothing but set timers and ask for turns: what the world itself costs. */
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
  const begun = performance.now();
  await world.runUntil(() => world.events >= eventsPerRound, {
    withinMs: Number.MAX_SAFE_INTEGER,
    maxEvents: 2 * eventsPerRound,
  });
  return world.events / seconds(begun);
}

/** @returns how many events there were. @throws if a seed fails: a wrong run has no speed. */
async function clusterSeeds(first: number, count: number): Promise<number> {
  let events = 0;
  for (let seed = first; seed < first + count; seed++) {
    const result = await runCluster({ seed, profile: "nightly" });
    if (result.failure !== null)
      throw new Error(
        `Seed ${seed} fails: ${result.failure.message}. Run pnpm sim --seed ${seed}.`,
      );
    events += result.events;
  }
  return events;
}
