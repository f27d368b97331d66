import { createRow, median, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import { readMemoryMiB } from "./cluster.js";
import { type Contender, withContenders } from "./contenders.js";
import { readSettings } from "./settings.js";
import { compareWithEtcd, createSmallPuts, defaultContenders } from "./workload.js";

const steps = 60;
/** Without compaction, etcd keeps every revision, and its memory grows with each put. */
const etcdFlags = ["--auto-compaction-mode=periodic", "--auto-compaction-retention=10s"];

/** Puts load on all clusters at once, and samples the resident memory of their largest members. */
export async function benchClusterMemory(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const durationMs = readSize("OCTOPII_BENCH_MEMORY_MS", 600_000) / steps;
  const sample = async (name: string, contender: Contender): Promise<number[]> => {
    const samples: number[] = [];
    let puts = 0;
    while (samples.length < steps) {
      puts += (await contender.run({ ...createSmallPuts(64), durationMs })).successes;
      const memoryMiB = Math.max(...contender.listNodeProcesses().map(readMemoryMiB));
      if (samples.push(memoryMiB) % 6 === 0)
        progress(`cluster: memory: ${name} has ${Math.round(memoryMiB)} MiB after ${puts} puts`);
    }
    return samples;
  };
  const names = settings.select(defaultContenders);
  const series = await withContenders(names, { etcd: settings.etcd, etcdFlags }, (contenders) =>
    Promise.all(
      [...contenders].map(async ([name, contender]) => ({
        name,
        samples: await sample(name, contender),
      })),
    ),
  );
  // In the first third, the keys are created and the heaps and logs grow to their working sizes.
  const third = steps / 3;
  const etcd = series.find(({ name }) => name === "etcd")?.samples.slice(third);
  return series
    .filter(({ name }) => name !== "etcd")
    .flatMap(({ name, samples }) => [
      createRow({
        name: `cluster/${name}/memory`,
        unit: "MiB",
        better: "less",
        samples: samples.slice(third),
        ...compareWithEtcd(etcd, 1, settings),
      }),
      createRow({
        name: `cluster/${name}/memory-growth`,
        unit: "times",
        better: "less",
        samples: [median(samples.slice(-third)) / median(samples.slice(third, -third))],
        goal: 1.1,
      }),
    ]);
}
