import { readFileSync } from "node:fs";
import { findPackageJSON } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { findTitle } from "../cluster/contenders.ts";
import { isContending, isSelected } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { sendInBatches } from "../load/timing.ts";
import { createRow, median, type Row } from "../row.ts";
import { readSize, withDirectory } from "../store/cluster.ts";
import { type System, startBullMq, startGraphile, startOctopii } from "./systems.ts";

const jobCount = readSize("OCTOPII_BENCH_JOBS", 20_000);

/** Lets the previous job's completion commit before the next latency is measured. */
const idleMs = 20;

const peers = [
  { key: "graphile-worker", title: "Graphile Worker", server: "postgres", start: startGraphile },
  { key: "bullmq", title: "BullMQ", server: "redis", start: startBullMq },
] as const;

const workloads = [
  { name: "throughput", unit: "jobs/s", better: "more", measure: measureThroughput },
  { name: "latency", unit: "ms", better: "less", measure: measureLatency },
] as const;

const goalRatios: Readonly<Record<string, number>> = { "jobs/throughput-vs-graphile-worker": 1 };

/** Compares jobs with Graphile Worker and BullMQ. */
export function benchJobs(): Promise<Row[]> {
  const chosen = peers.filter(({ server }) => isContending(server));
  const installed = chosen.filter(({ server }) => findTitle(server) !== null);
  return withSystems([startOctopii, ...installed.map(({ start }) => start)], async (systems) => {
    const rows: Row[] = [];
    for (const { measure, ...figure } of workloads.filter(({ name }) => isSelected(name))) {
      console.error(`jobs: ${figure.name}`);
      const series = await takeTurns({ contenders: systems, measure });
      const getSamples = (position: number) => series[position] ?? [];
      const ours = { ...figure, name: `jobs/${figure.name}`, samples: getSamples(0) };
      if (chosen.length === 0) rows.push(createRow(ours));
      for (const one of chosen) {
        const manifest = findPackageJSON(one.key, import.meta.url) as string;
        const { version } = JSON.parse(readFileSync(manifest, "utf8"));
        const peer = {
          name: `${one.title} ${version} on ${findTitle(one.server) ?? one.server}`,
          samples: installed.includes(one) ? getSamples(1 + installed.indexOf(one)) : [],
        };
        const name = `${ours.name}-vs-${one.key}`;
        rows.push(createRow({ ...ours, name, peer, goalRatio: goalRatios[name] }));
      }
    }
    return rows;
  });
}

/** Starts the systems in order, calls `run`, and stops them. */
function withSystems(
  [start, ...rest]: readonly ((directory: string) => Promise<System>)[],
  run: (systems: readonly System[]) => Promise<Row[]>,
): Promise<Row[]> {
  if (start === undefined) return run([]);
  return withDirectory(async (directory) => {
    const system = await start(directory);
    try {
      return await withSystems(rest, (others) => run([system, ...others]));
    } finally {
      await system.close();
    }
  });
}

/** Times from the first enqueue until the servers have recorded the last completion. */
async function measureThroughput(system: System): Promise<number> {
  await system.callWorker("start");
  const startedAt = performance.now();
  await sendInBatches({ count: jobCount, size: 1_000, inFlight: 4 }, (from, to) =>
    system.enqueue(to - from),
  );
  await system.callWorker(jobCount);
  while (await system.hasUnfinishedJobs()) await sleep(2);
  const perSecond = (jobCount * 1_000) / (performance.now() - startedAt);
  await system.callWorker("stop");
  return perSecond;
}

/** Returns the median time from an enqueue until the job starts on an idle worker. */
async function measureLatency(system: System, durationMs: number): Promise<number> {
  await system.callWorker("start");
  const samples: number[] = [];
  for (const end = performance.now() + durationMs; samples.length < 2 || performance.now() < end;) {
    await sleep(idleMs);
    const calledAt = Number(process.hrtime.bigint()) / 1e6;
    await system.enqueueOne();
    samples.push((await system.callWorker(samples.length + 1)) - calledAt);
  }
  await system.callWorker("stop");
  // The first job also waits for the worker to connect.
  return median(samples.slice(1));
}
