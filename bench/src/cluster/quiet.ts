import { setTimeout as sleep } from "node:timers/promises";
import { createRow, median, type Row } from "../row.ts";
import { readCpuMs, readMemoryMiB } from "./cluster.ts";
import { type Contender, findTitle, withContenders } from "./contenders.ts";
import { createSmallPuts } from "./load.ts";
import { isContending, readSettings } from "./settings.ts";

const units = { "20-puts-a-second": "ms", "idle-cpu": "%", "idle-memory": "MiB" };
type Figures = Record<keyof typeof units, number>;
type Results = Record<"node" | "etcd", Figures[]>;

/** How long a cluster gets puts before they are timed, and is idle before its use is measured. */
interface Settling {
  readonly putsMs: number;
  readonly idleMs: number;
}

/** Measures a new and a settled cluster at 20 puts a second, and then their nodes when idle. */
export async function benchQuiet(): Promise<Row[]> {
  const { rounds, roundMs } = readSettings({ roundMs: 3_000 });
  const settling = { putsMs: 7 * roundMs, idleMs: 5 * roundMs };
  const young: Results = { node: [], etcd: [] };
  const settled: Results = { node: [], etcd: [] };
  for (let round = 1; round <= rounds; round++) {
    console.error(`quiet: round ${round} of ${rounds}`);
    // One cluster runs at a time, because even an idle one would delay another.
    for (const name of (["node", "etcd"] as const).filter(isContending))
      await withContenders([name], async (contenders) => {
        for (const one of contenders.values()) {
          // One put opens the client's connection.
          young[name].push(await measure(one, roundMs, { putsMs: 1, idleMs: 0 }));
          if (round === rounds) settled[name].push(await measure(one, roundMs, settling));
        }
      });
  }
  return [...createRows("quiet", young), ...createRows("quiet/settled", settled)];
}

function createRows(group: string, results: Results): Row[] {
  return (Object.keys(units) as (keyof Figures)[]).map((key) =>
    createRow({
      name: `${group}/${key}`,
      unit: units[key],
      better: "less",
      samples: results.node.map((figures) => figures[key]),
      ...(isContending("etcd") && {
        peer: { name: findTitle("etcd") ?? "etcd", samples: results.etcd.map((it) => it[key]) },
      }),
    }),
  );
}

async function measure(
  { run, members }: Contender,
  durationMs: number,
  { putsMs, idleMs }: Settling,
): Promise<Figures> {
  const paced = { ...createSmallPuts(1), ratePerSecond: 20 };
  await run({ ...paced, durationMs: putsMs });
  const { p50Ms } = await run({ ...paced, durationMs });
  await sleep(idleMs);
  const beforeMs = readCpuMs(members);
  await sleep(durationMs);
  return {
    "20-puts-a-second": p50Ms,
    "idle-cpu": (100 * (readCpuMs(members) - beforeMs)) / durationMs / members.length,
    "idle-memory": median(members.map(({ pid }) => readMemoryMiB(pid))),
  };
}
