import { createRow, type Figure, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import { type ContenderName, contenderNames } from "./contenders.js";

/** The length of a measurement. `bench/README.md` lists the variables that change it. */
export interface Settings {
  readonly rounds: number;
  readonly roundMs: number;
}

export function readSettings({ rounds = 5, roundMs = 1_000 }: Partial<Settings> = {}): Settings {
  return {
    rounds: readSize("OCTOPII_BENCH_ROUNDS", rounds),
    roundMs: readSize("OCTOPII_BENCH_ROUND_MS", roundMs),
  };
}

export const isSelected = (workload: string): boolean =>
  new RegExp(process.env.OCTOPII_BENCH_WORKLOADS ?? "").test(workload);

export function isContending(name: ContenderName): boolean {
  const all: readonly string[] = contenderNames;
  const selected = process.env.OCTOPII_BENCH_CONTENDERS?.split(",") ?? all;
  const unknown = selected.find((one) => !all.includes(one));
  if (unknown === undefined) return selected.includes(name);
  throw new RangeError(
    `OCTOPII_BENCH_CONTENDERS contains "${unknown}". Choose from: ${all.join(", ")}.`,
  );
}

/** The length of the round that warms up the compiler and the connections, in rounds. */
export const warmUpRounds = 3;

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

/** Measures one round of a system. */
type Measure = (durationMs: number) => Promise<number>;

/** Measures Octopii and then a peer in each round. A peer that is missing has no `measure`. */
export async function alternate(
  figure: Omit<Figure, "samples" | "peer">,
  measureOurs: Measure,
  peer: { readonly name: string; readonly measure: Measure | null | undefined },
  settings: Settings = readSettings(),
): Promise<Row> {
  console.error(figure.name);
  const rounds = await repeat(settings, async (durationMs) => ({
    ours: await measureOurs(durationMs),
    theirs: await peer.measure?.(durationMs),
  }));
  return createRow({
    ...figure,
    samples: rounds.map(({ ours }) => ours),
    peer: { name: peer.name, samples: rounds.flatMap(({ theirs }) => theirs ?? []) },
  });
}
