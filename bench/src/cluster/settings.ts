import { readSize } from "../store/cluster.ts";
import { contenderNames } from "./contenders.ts";

/** The length of a measurement. `bench/README.md` lists the variables that change it. */
export interface Settings {
  readonly rounds: number;
  readonly roundMs: number;
  /** How long each contender runs before the first round. */
  readonly warmUpMs: number;
}

/** V8 needs about this long to optimize the code that runs only once for each batch. */
const warmUpMs = 8_000;

export function readSettings({
  rounds = 5,
  roundMs = 1_000,
}: Partial<Omit<Settings, "warmUpMs">> = {}): Settings {
  return {
    rounds: readSize("OCTOPII_BENCH_ROUNDS", rounds),
    roundMs: readSize("OCTOPII_BENCH_ROUND_MS", roundMs),
    warmUpMs: readSize("OCTOPII_BENCH_WARM_UP_MS", warmUpMs),
  };
}

export const isSelected = (workload: string): boolean =>
  new RegExp(process.env.OCTOPII_BENCH_WORKLOADS ?? "").test(workload);

/** The contenders of `pnpm bench files`, besides this build. */
const fileContenderNames = ["nats", "control", "baseline"] as const;
const allNames = [...contenderNames, ...fileContenderNames];

export function isContending(name: (typeof allNames)[number]): boolean {
  const all: readonly string[] = allNames;
  const selected = process.env.OCTOPII_BENCH_CONTENDERS?.split(",") ?? all;
  const unknown = selected.find((one) => !all.includes(one));
  if (unknown === undefined) return selected.includes(name);
  throw new RangeError(
    `OCTOPII_BENCH_CONTENDERS contains "${unknown}". Choose from: ${all.join(", ")}.`,
  );
}
