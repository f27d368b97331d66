import { setTimeout as sleep } from "node:timers/promises";
import { createRow, median, type Row } from "../row.js";
import { readCpuMs, readMemoryMiB } from "./cluster.js";
import { type Contender, type ContenderName, withContenders } from "./contenders.js";
import type { Round } from "./load.js";
import { readSettings, type Settings } from "./settings.js";
import { compareWithEtcd, createSmallPuts } from "./workload.js";

/** The figures of a cluster, each with its unit and the goals for its ratio to etcd. */
const figures = {
  "cold-20-puts-per-second-p50Ms": ["ms", 1.9],
  "cold-20-puts-per-second-p99Ms": ["ms", 2.25],
  "cold-cpu-time-per-put-on-all-nodes": ["ms"],
  "warm-20-puts-per-second-p50Ms": ["ms", 1.2],
  "warm-one-put-at-a-time-p50Ms": ["ms", 1],
  "idle-cpu-time-per-node": ["%", 1.5, 2],
  "idle-memory-per-node": ["MiB"],
} as const satisfies Record<
  string,
  readonly [unit: string, goalRatio?: number, quicGoalRatio?: number]
>;

type Figures = Record<keyof typeof figures, number>;

const oneAtATime = createSmallPuts(1);
const warmUpPuts = 5_000;

/** Measures a cluster at 20 puts a second, when it is new and after 5,000 puts, and when idle. */
export async function benchQuiet(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress, 10_000, 3);
  const results = new Map<ContenderName, Figures[]>();
  for (let round = 1; round <= settings.rounds; round++) {
    // One cluster runs at a time, because even an idle one would delay another.
    for (const name of settings.select(["tcp", "etcd", "quic", "floor"])) {
      await withContenders([name], { etcd: settings.etcd }, async (contenders) => {
        const contender = contenders.get(name);
        if (contender === undefined) return;
        const result = await measure(contender, settings.roundMs);
        results.set(name, [...(results.get(name) ?? []), result]);
        const values = Object.values(result).map((value) => value.toFixed(2));
        progress(`quiet: round ${round}, ${name}: ${values.join(", ")}`);
      });
    }
  }
  return createRows(results, settings);
}

async function measure(contender: Contender, roundMs: number): Promise<Figures> {
  // One put opens the client's connection.
  await contender.run({ ...oneAtATime, ratePerSecond: 1, durationMs: 1 });
  const pids = contender.listNodeProcesses();
  const readAllCpuMs = (): number => pids.reduce((sum, pid) => sum + readCpuMs(pid), 0);
  const paced: Round = { ...oneAtATime, ratePerSecond: 20, durationMs: roundMs };

  const beforeColdMs = readAllCpuMs();
  const cold = await contender.run(paced);
  const beforeIdleMs = readAllCpuMs();
  await sleep(roundMs / 2);
  const idleMs = readAllCpuMs() - beforeIdleMs;
  const idleMemoryMiB = median(pids.map(readMemoryMiB));

  for (let puts = 0; puts < warmUpPuts; ) {
    const { successes, failures } = await contender.run({ ...oneAtATime, durationMs: 250 });
    puts += successes + failures;
  }
  const warm = await contender.run({ ...paced, durationMs: roundMs / 2 });
  const sequential = await contender.run({ ...oneAtATime, durationMs: roundMs / 5 });
  return {
    "cold-20-puts-per-second-p50Ms": cold.p50Ms,
    "cold-20-puts-per-second-p99Ms": cold.p99Ms,
    "cold-cpu-time-per-put-on-all-nodes": (beforeIdleMs - beforeColdMs) / cold.successes,
    "warm-20-puts-per-second-p50Ms": warm.p50Ms,
    "warm-one-put-at-a-time-p50Ms": sequential.p50Ms,
    "idle-cpu-time-per-node": (100 * idleMs) / (roundMs / 2) / pids.length,
    "idle-memory-per-node": idleMemoryMiB,
  };
}

function createRows(results: Map<ContenderName, Figures[]>, settings: Settings): Row[] {
  return (Object.keys(figures) as (keyof Figures)[]).flatMap((key) => {
    const [unit, tcpGoal, quicGoal = tcpGoal] = figures[key];
    const getSamples = (name: ContenderName) => results.get(name)?.map((result) => result[key]);
    const [etcd, floor] = [getSamples("etcd"), getSamples("floor")];
    return settings.select(["tcp", "quic"]).flatMap((contender) => {
      const goalRatio = contender === "quic" ? quicGoal : tcpGoal;
      const name = `quiet/${contender}/${key}`;
      const figure = { name, unit, better: "less", samples: getSamples(contender) ?? [] } as const;
      const rows = [createRow({ ...figure, ...compareWithEtcd(etcd, goalRatio, settings) })];
      // The floor has no timers, so a ratio to its idle CPU time would mean nothing.
      if (floor === undefined || unit === "%") return rows;
      const peer = { name: "the floor, in this run", samples: floor };
      return [...rows, createRow({ ...figure, name: `${name}-vs-floor`, peer })];
    });
  });
}
