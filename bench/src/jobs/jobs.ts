import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { findPostgresProgram, findVersion } from "../cluster/databases/programs.js";
import { runRound } from "../cluster/load.js";
import { readSettings, type Settings } from "../cluster/settings.js";
import { repeat } from "../cluster/workload.js";
import { createRow, median, type Row } from "../row.js";
import { readSize, withDirectory } from "../store/cluster.js";
import { type Octopii, type System, startBullMq, startGraphile, startOctopii } from "./systems.js";

const rate = { unit: "jobs/s", better: "more" } as const;
const time = { unit: "ms", better: "less" } as const;
const batchSize = 1_000;
/** Lets the previous job's completion commit before the next latency is measured. */
const idleMs = 20;

const peers = [
  {
    key: "redis",
    server: "Redis",
    findProgram: () => "redis-server",
    library: "BullMQ",
    packageName: "bullmq",
    start: startBullMq,
  },
  {
    key: "postgres",
    server: "PostgreSQL",
    findProgram: () => findPostgresProgram(),
    library: "Graphile Worker",
    packageName: "graphile-worker",
    start: startGraphile,
  },
] as const;

interface Peer {
  readonly key: string;
  /** The names of the server, and of the job library on it, with their versions. */
  readonly server: string;
  readonly name: string;
  /** Null if the server is not installed. */
  readonly system: System | null;
}

const comparisons = { throughput: measureThroughput, latency: measureLatency, topic: measureTopic };

/** Compares jobs with BullMQ and Graphile Worker, and a topic with a Redis stream. */
export async function benchJobs(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress, 1_000, 3, false);
  const selected = Object.entries(comparisons).filter(([name]) => settings.isRowSelected(name));
  const rows: Row[] = [];
  if (selected.length > 0)
    await withSystem(startOctopii, (ours) =>
      withPeers(settings, [], async (running) => {
        for (const [name, measure] of selected) {
          progress(`jobs: ${name}`);
          rows.push(...(await measure(ours, running, settings)));
        }
      }),
    );
  if (settings.isRowSelected("groups")) {
    const count = readSize("OCTOPII_BENCH_GROUPS", 10_000);
    const fill = ({ client }: Octopii) => inBatches(count, (n) => client.commands.blockGroups(n));
    rows.push(await measureClaims(`${count}-blocked-groups`, fill, settings));
  }
  if (settings.isRowSelected("backlog")) {
    const count = readSize("OCTOPII_BENCH_BACKLOG", 1_000_000);
    const fill = ({ enqueue }: Octopii) => inBatches(count, enqueue);
    rows.push(await measureClaims(`${count}-jobs-waiting`, fill, settings));
  }
  return rows;
}

function withSystem<Started extends System, Result>(
  start: (directory: string) => Promise<Started>,
  run: (system: Started) => Promise<Result>,
): Promise<Result> {
  return withDirectory(async (directory) => {
    const system = await start(directory);
    try {
      return await run(system);
    } finally {
      await system.close();
    }
  });
}

/** Starts the selected peers that are not among `running`, calls `run`, and stops them. */
function withPeers(
  settings: Settings,
  running: readonly Peer[],
  run: (running: readonly Peer[]) => Promise<void>,
): Promise<void> {
  const next = peers.filter(({ key }) => settings.select([key]).length > 0)[running.length];
  if (next === undefined) return run(running);
  const { key, library, packageName } = next;
  const add = (peer: Peer) => withPeers(settings, [...running, peer], run);
  const serverVersion = findVersion(next.findProgram);
  if (serverVersion === null) return add({ key, server: next.server, name: library, system: null });
  const { version } = createRequire(import.meta.url)(`${packageName}/package.json`);
  const server = `${next.server} ${serverVersion}, in this run`;
  const name = `${library} ${version} on ${server}`;
  return withSystem(next.start, (system) => add({ key, server, name, system }));
}

/** Splits `count` into batches, of which four are in flight. */
async function inBatches(count: number, send: (size: number) => Promise<unknown>): Promise<void> {
  let left = count;
  const sendRest = async (): Promise<void> => {
    while (left > 0) {
      const size = Math.min(left, batchSize);
      left -= size;
      await send(size);
    }
  };
  await Promise.all(Array.from({ length: 4 }, sendRest));
}

/** Measures the systems in turn. A missing one has no figure. */
async function measureEach(
  systems: readonly (System | null)[],
  measure: (system: System) => Promise<number>,
): Promise<(number | undefined)[]> {
  const figures = [];
  for (const system of systems) figures.push(system === null ? undefined : await measure(system));
  return figures;
}

const getColumn = (rounds: readonly (number | undefined)[][], column: number): number[] =>
  rounds.flatMap((round) => round[column] ?? []);

/** Returns a row for each peer, from rounds that have our figure and then those of the peers. */
function compare(
  figure: Pick<Row, "name" | "unit" | "better">,
  running: readonly Peer[],
  rounds: readonly (number | undefined)[][],
  goalRatios: Readonly<Record<string, number>>,
): Row[] {
  const samples = getColumn(rounds, 0);
  if (running.length === 0) return [createRow({ ...figure, samples })];
  return running.map(({ key, name }, index) => {
    const peer = { name, samples: getColumn(rounds, index + 1) };
    const goalRatio = goalRatios[key];
    const goal = goalRatio === undefined ? {} : { goalRatio };
    return createRow({ ...figure, ...goal, name: `${figure.name}-vs-${key}`, samples, peer });
  });
}

/** Times from the first enqueue until the servers have recorded the last completion. */
async function measureThroughput(ours: Octopii, running: readonly Peer[]): Promise<Row[]> {
  const count = readSize("OCTOPII_BENCH_JOBS", 100_000);
  const run = (jobs: number) =>
    measureEach([ours, ...running.map(({ system }) => system)], async (system) => {
      await system.callWorker("start");
      const startedAt = performance.now();
      await inBatches(jobs, system.enqueue);
      await system.callWorker(jobs);
      while (await system.hasUnfinishedJobs()) await sleep(2);
      const perSecond = (jobs * 1_000) / (performance.now() - startedAt);
      await system.callWorker("stop");
      return perSecond;
    });
  await run(Math.ceil(count / 10));
  const rounds = [];
  while (rounds.length < readSize("OCTOPII_BENCH_JOB_ROUNDS", 2)) rounds.push(await run(count));
  const name = `jobs/enqueue-and-complete-${count}-jobs`;
  return compare({ name, ...rate }, running, rounds, { postgres: 1 });
}

/** Returns the median of `measure`, which runs at least once, each time after a pause. */
async function sampleIdle(durationMs: number, measure: () => Promise<number>): Promise<number> {
  const samples: number[] = [];
  for (const end = performance.now() + durationMs; !samples.length || performance.now() < end; ) {
    await sleep(idleMs);
    samples.push(await measure());
  }
  return median(samples);
}

async function measureLatency(ours: Octopii, running: readonly Peer[], settings: Settings) {
  const timeStarts = async (system: System, durationMs: number): Promise<number> => {
    await system.callWorker("start");
    let jobs = 0;
    const timeStart = async (): Promise<number> => {
      const calledAt = Number(process.hrtime.bigint()) / 1e6;
      await system.enqueueOne();
      return (await system.callWorker(++jobs))[1] - calledAt;
    };
    // The first job also waits for the worker to connect.
    await timeStart();
    const p50Ms = await sampleIdle(durationMs, timeStart);
    await system.callWorker("stop");
    return p50Ms;
  };
  const systems = [ours, ...running.map(({ system }) => system)];
  const rounds = await repeat(settings, async (durationMs) => [
    ...(await measureEach(systems, (system) => timeStarts(system, durationMs))),
    await sampleIdle(durationMs, async () => {
      const calledAt = performance.now();
      await ours.client.commands.write();
      return performance.now() - calledAt;
    }),
  ]);
  const figure = { name: "jobs/from-enqueue-to-start-p50", ...time };
  const peer = { name: "a command", samples: getColumn(rounds, systems.length) };
  return [
    createRow({ ...figure, samples: getColumn(rounds, 0), peer, goalRatio: 2 }),
    ...(running.length > 0 ? compare(figure, running, rounds, { redis: 1.75 }) : []),
  ];
}

async function measureTopic(ours: Octopii, running: readonly Peer[], settings: Settings) {
  const message = randomBytes(256);
  const redis = running.filter(({ key }) => key === "redis");
  const rounds = await repeat(settings, (durationMs) =>
    measureEach([ours, ...redis.map(({ system }) => system)], async (system) => {
      const send = async () => system.append?.(message);
      return (await runRound({ inFlight: 1_000, durationMs }, send)).perSecond;
    }),
  );
  const name = "jobs/topic-append-256B-1000-in-flight";
  const named = redis.map((peer) => ({ ...peer, name: peer.server }));
  return compare({ name, unit: "calls/s", better: "more" }, named, rounds, { redis: 1 });
}

/** Alternates between a cluster that `fill` has loaded and an empty one. */
function measureClaims(
  load: string,
  fill: (system: Octopii) => Promise<void>,
  settings: Settings,
): Promise<Row> {
  settings.progress(`jobs: ${load}`);
  const count = Math.ceil(readSize("OCTOPII_BENCH_JOBS", 100_000) / 10);
  const claim = async (system: System): Promise<number> => {
    await inBatches(count, system.enqueue);
    await system.callWorker("start");
    const [firstMs, lastMs] = await system.callWorker(count);
    await system.callWorker("stop");
    return (count * 1_000) / (lastMs - firstMs);
  };
  return withSystem(startOctopii, (loaded) =>
    withSystem(startOctopii, async (short) => {
      await fill(loaded);
      const rounds = await repeat(settings, () => measureEach([loaded, short], claim));
      const [name, samples] = [`jobs/claims-with-${load}`, getColumn(rounds, 0)];
      const peer = { name: "a short queue", samples: getColumn(rounds, 1) };
      return createRow({ name, ...rate, samples, peer, goalRatio: 0.8 });
    }),
  );
}
