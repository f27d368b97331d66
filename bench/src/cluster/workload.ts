import { createRow, type Figure, median, type Row } from "../row.js";
import type { ContenderName, Contenders } from "./contenders.js";
import type { Load, RoundResult } from "./load.js";
import type { Settings } from "./settings.js";

/** A load, the figure to take from it, and the goals for that figure. */
export interface Workload {
  readonly name: string;
  readonly load: Load;
  readonly figure: keyof typeof figures;
  /** The contenders to run, in order. Default: TCP, etcd and QUIC. */
  readonly contenders?: readonly ContenderName[];
  /** The goals for the ratio to etcd. */
  readonly goals?: Partial<Record<ContenderName, number>>;
}

export type Samples = Map<ContenderName, number[]>;
type Results = Map<ContenderName, RoundResult[]>;

const figures = {
  perSecond: { unit: "calls/s", better: "more" },
  p50Ms: { unit: "ms", better: "less" },
  p99Ms: { unit: "ms", better: "less" },
} as const;

export const defaultContenders: readonly ContenderName[] = ["tcp", "etcd", "quic"];

export { createSmallPuts } from "./load.js";

/** One call at a time takes seconds to reach the optimizing compiler. */
const warmUpRounds = 3;

/** Runs interleaved rounds, after a longer one that warms up the compiler and the connections. */
export async function runRounds(
  load: Load,
  names: readonly ContenderName[],
  contenders: Contenders,
  { rounds, roundMs }: Settings,
): Promise<Results> {
  const results: Results = new Map();
  for (let round = 0; round <= rounds; round++) {
    for (const contender of names) {
      const durationMs = round === 0 ? warmUpRounds * roundMs : roundMs;
      const result = await contenders.get(contender)?.run({ ...load, durationMs });
      if (round > 0 && result !== undefined)
        results.set(contender, [...(results.get(contender) ?? []), result]);
    }
  }
  return results;
}

/** Takes the workload's figure from each round, and reports the medians as progress. */
export function takeSamples(
  { name, figure }: Workload,
  results: Results,
  { progress }: Settings,
): Samples {
  const samples: Samples = new Map(
    [...results].map(([who, rounds]) => [who, rounds.map((round) => round[figure])]),
  );
  const medians = [...samples].map(([who, values]) => `${who} ${median(values).toFixed(2)}`);
  progress(`cluster: ${name}: ${medians.join(", ")} ${figures[figure].unit}`);
  return samples;
}

export async function sampleWorkload(
  workload: Workload,
  contenders: Contenders,
  settings: Settings,
): Promise<Samples> {
  const { load, contenders: names = defaultContenders } = workload;
  return takeSamples(workload, await runRounds(load, names, contenders, settings), settings);
}

/** Returns a row for each of Octopii's contenders against etcd, and one against the floor. */
export function createRows(workload: Workload, samples: Samples, settings: Settings): Row[] {
  const floor = samples.get("floor");
  return [...samples].flatMap(([contender, ours]) => {
    if (contender === "etcd" || contender === "floor") return [];
    const name = `cluster/${contender}/${workload.name}`;
    const figure = { name, ...figures[workload.figure], samples: ours };
    const etcd = compareWithEtcd(samples.get("etcd"), workload.goals?.[contender], settings);
    const rows = [createRow({ ...figure, ...etcd })];
    if (floor === undefined) return rows;
    const peer = { name: "the floor, in this run", samples: floor };
    return [...rows, createRow({ ...figure, name: `${name}-vs-floor`, peer })];
  });
}

/** Without samples, etcd is reported as missing, unless it was not selected. */
export function compareWithEtcd(
  samples: readonly number[] | undefined,
  goalRatio: number | undefined,
  { etcd, select }: Settings,
): Pick<Figure, "peer" | "goalRatio"> {
  if (select(["etcd"]).length === 0) return {};
  const name = etcd === null ? "etcd" : `etcd ${etcd.version}, in this run`;
  return { peer: { name, samples: samples ?? [] }, ...(goalRatio !== undefined && { goalRatio }) };
}

/** Calls `run` for each round, after a longer round that warms up. */
export async function repeat<Result>(
  { rounds, roundMs }: Settings,
  run: (durationMs: number) => Promise<Result>,
): Promise<Result[]> {
  await run(warmUpRounds * roundMs);
  const results: Result[] = [];
  while (results.length < rounds) results.push(await run(roundMs));
  return results;
}
