import { setTimeout as sleep } from "node:timers/promises";
import { createRow, median, type Row } from "../row.js";
import { readCpuMs, readMemoryMiB } from "./cluster.js";
import { type Contender, findTitle, withContenders } from "./contenders.js";
import { createSmallPuts } from "./load.js";
import { isContending, readSettings } from "./settings.js";

const units = { "20-puts-a-second": "ms", "idle-cpu": "%", "idle-memory": "MiB" };
type Figures = Record<keyof typeof units, number>;

/** Measures a new cluster at 20 puts a second, and then each of its nodes when idle. */
export async function benchQuiet(progress: (line: string) => void): Promise<Row[]> {
  const { rounds, roundMs } = readSettings({ roundMs: 3_000 });
  const results = { node: [] as Figures[], etcd: [] as Figures[] };
  for (let round = 1; round <= rounds; round++) {
    progress(`quiet: round ${round} of ${rounds}`);
    // One cluster runs at a time, because even an idle one would delay another.
    for (const name of (["node", "etcd"] as const).filter(isContending))
      await withContenders([name], async (contenders) => {
        for (const one of contenders.values()) results[name].push(await measure(one, roundMs));
      });
  }
  return (Object.keys(units) as (keyof Figures)[]).map((key) =>
    createRow({
      name: `quiet/${key}`,
      unit: units[key],
      better: "less",
      samples: results.node.map((figures) => figures[key]),
      ...(isContending("etcd") && {
        peer: { name: findTitle("etcd") ?? "etcd", samples: results.etcd.map((it) => it[key]) },
      }),
    }),
  );
}

async function measure({ run, members }: Contender, durationMs: number): Promise<Figures> {
  const paced = { ...createSmallPuts(1), ratePerSecond: 20 };
  // One put opens the client's connection.
  await run({ ...paced, durationMs: 1 });
  const { p50Ms } = await run({ ...paced, durationMs });
  const beforeMs = readCpuMs(members);
  await sleep(durationMs);
  return {
    "20-puts-a-second": p50Ms,
    "idle-cpu": (100 * (readCpuMs(members) - beforeMs)) / durationMs / members.length,
    "idle-memory": median(members.map(({ pid }) => readMemoryMiB(pid))),
  };
}
