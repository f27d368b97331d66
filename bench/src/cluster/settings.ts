import { readSize } from "../store/cluster.js";
import type { ContenderName } from "./contenders.js";
import { buildEtcd, type Etcd } from "./etcd-cluster.js";

/** What the environment selects. `bench/README.md` lists the variables. */
export interface Settings {
  readonly rounds: number;
  readonly roundMs: number;
  /** Null if etcd is missing or was not selected. */
  readonly etcd: Etcd | null;
  readonly progress: (line: string) => void;
  /** Returns those of `names` that are selected. */
  select(names: readonly ContenderName[]): ContenderName[];
  isRowSelected(name: string): boolean;
}

const allContenders = [
  "node",
  "embedded",
  "tcp",
  "quic",
  "quic-jumbo",
  "etcd",
  "floor",
  "redis",
  "postgres",
];

export function readSettings(
  progress: (line: string) => void,
  defaultRoundMs = 1_500,
  defaultRounds = 5,
  usesEtcd = true,
): Settings {
  const selected = process.env.OCTOPII_BENCH_CONTENDERS?.split(",") ?? allContenders;
  const unknown = selected.find((name) => !allContenders.includes(name));
  if (unknown !== undefined)
    throw new RangeError(
      `OCTOPII_BENCH_CONTENDERS contains "${unknown}". Choose from: ${allContenders.join(", ")}.`,
    );
  const rows = new RegExp(process.env.OCTOPII_BENCH_WORKLOADS ?? "");
  return {
    rounds: readSize("OCTOPII_BENCH_ROUNDS", defaultRounds),
    roundMs: readSize("OCTOPII_BENCH_ROUND_MS", defaultRoundMs),
    etcd: usesEtcd && selected.includes("etcd") ? buildEtcd(progress) : null,
    progress,
    select: (names) => names.filter((name) => selected.includes(name)),
    isRowSelected: (name) => rows.test(name),
  };
}
