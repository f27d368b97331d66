import type { RaftCoreConfig } from "../../src/options.ts";
import type { SimulatedCluster } from "./cluster.ts";
import {
  type Action,
  drawActions,
  drawClockRates,
  drawOptions,
  runSchedule,
  type Schedule,
  type Weights,
} from "./schedule.ts";
import { SeededRandom } from "./seeded-random.ts";

/** The parameters of a family of random schedules. */
export interface Profile {
  readonly weights: Weights;
  readonly voters: readonly number[];
  /** The number of nodes in addition to the initial members. */
  readonly others: number;
  readonly options?: Partial<RaftCoreConfig>;
  readonly actions: number;
  readonly hasStorageIds?: boolean;
}

/**
 * Multiplies the number of schedules. `OCTOPII_TEST_LONG=1` gives 20; another number is used as is.
 */
export const effort: number =
  process.env.OCTOPII_TEST_LONG === "1" ? 20 : Number(process.env.OCTOPII_TEST_LONG ?? 1) || 1;

/** The first seed. It is 1 unless `OCTOPII_TEST_SEED` is set. */
const firstSeed = Number(process.env.OCTOPII_TEST_SEED ?? 1) || 1;

export function createSchedule(seed: number, profile: Profile): Schedule {
  const random = new SeededRandom(seed);
  const options = drawOptions(random, profile.options ?? {});
  const voters = random.pick(profile.voters);
  const nodes = voters + profile.others;
  const setup = {
    seed,
    voters,
    nodes,
    options,
    hasStorageIds: profile.hasStorageIds ?? false,
    clockRates: drawClockRates(random, nodes, options),
  };
  return { setup, actions: drawActions(random, profile.weights, profile.actions) };
}

/**
 * Runs `count` schedules with consecutive seeds.
 * @returns The count of each kind of trace event.
 * @throws If a schedule fails, with its seed, the violation and the shrunk list of actions.
 */
export function explore(profile: Profile, count: number): Map<string, number> {
  const seen = new Map<string, number>();
  const gather = (cluster: SimulatedCluster): void => {
    for (const [name, times] of cluster.seen) seen.set(name, (seen.get(name) ?? 0) + times);
  };
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const schedule = createSchedule(seed, profile);
    const violation = runSchedule(schedule, gather);
    if (violation !== null) throw new Error(explain(seed, schedule));
  }
  return seen;
}

function explain(seed: number, schedule: Schedule): string {
  const shrunk = process.env.OCTOPII_TEST_SHRINK === "0" ? schedule : shrink(schedule);
  const { voters, nodes, options, clockRates } = schedule.setup;
  const steps = shrunk.actions.map(({ name, a, b }) => `  ${name} ${a} ${b}`);
  return [
    `seed ${seed}: ${runSchedule(shrunk)?.message}`,
    `${voters} voters, ${nodes} nodes, clocks ${clockRates.join(" ")}, ${JSON.stringify(options)}`,
    `${shrunk.actions.length} of ${schedule.actions.length} actions:`,
    ...steps,
  ].join("\n");
}

/** Shrinks a failing schedule by removing ever smaller runs of actions while it still fails. */
export function shrink(schedule: Schedule): Schedule {
  let kept: readonly Action[] = schedule.actions;
  let runs = 0;
  for (
    let size = Math.ceil(kept.length / 2);
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let at = 0; at < kept.length && runs < 600; runs++) {
      const fewer = [...kept.slice(0, at), ...kept.slice(at + size)];
      if (runSchedule({ ...schedule, actions: fewer }) === null) at += size;
      else kept = fewer;
    }
  }
  return { ...schedule, actions: kept };
}
