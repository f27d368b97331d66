import { setTimeout as sleep } from "node:timers/promises";
import { createRow, median, type Row } from "../row.ts";
import { readCpuMs } from "./cluster.ts";
import { type ContenderName, type Contenders, findTitle, withContenders } from "./contenders.ts";
import { createSmallPuts, type Load } from "./load.ts";
import { isContending, isSelected } from "./settings.ts";
import { takeTurns } from "./take-turns.ts";

/** A load on two clusters. Its figure is the latency with one call in flight, or else the rate. */
interface Workload {
  readonly name: string;
  readonly load: Load;
  readonly ours: ContenderName;
  readonly peer: ContenderName;
  readonly goalRatio?: number;
}

const againstEtcd = { ours: "node", peer: "etcd" } as const;
const againstTcp = { ours: "node", peer: "tcp", goalRatio: 0.9 } as const;
const createTransfers = (inFlight: number): Load => ({
  ...createSmallPuts(inFlight),
  operation: "transfer",
  keys: 10_000,
});
const createLargePuts = (kib: number): Load => ({
  ...createSmallPuts(32),
  valueBytes: kib * 1_024,
  keys: 100,
});
const createMapPuts = (keys: number): Load => ({ ...createSmallPuts(64), keys });

const workloads: readonly Workload[] = [
  { name: "put-256B-1000-in-flight", load: createSmallPuts(1_000), ...againstEtcd },
  { name: "put-256B-64-in-flight", load: createSmallPuts(64), ...againstEtcd },
  { name: "put-256B-one-at-a-time", load: createSmallPuts(1), ...againstEtcd },
  {
    name: "get-1000-in-flight",
    load: { ...createSmallPuts(1_000), operation: "get", keys: 1_000 },
    ...againstEtcd,
  },
  { name: "put-256B-1000-in-flight", load: createSmallPuts(1_000), ...againstTcp },
  { name: "put-256B-64-in-flight", load: createSmallPuts(64), ...againstTcp },
  { name: "put-8KiB", load: createLargePuts(8), ...againstEtcd },
  { name: "put-64KiB", load: createLargePuts(64), ...againstEtcd, goalRatio: 1.25 },
  { name: "put-64KiB", load: createLargePuts(64), ours: "embedded", peer: "etcd", goalRatio: 0.9 },
  { name: "put-map-of-100", load: createMapPuts(100), ours: "typed", peer: "etcd" },
  { name: "transfer-64-in-flight", load: createTransfers(64), ours: "embedded", peer: "redis" },
  { name: "transfer-one-at-a-time", load: createTransfers(1), ours: "embedded", peer: "redis" },
  { name: "transfer-64-in-flight", load: createTransfers(64), ours: "embedded", peer: "postgres" },
  { name: "transfer-one-at-a-time", load: createTransfers(1), ours: "embedded", peer: "postgres" },
];

/** Lets a cluster finish the work of its round before the other's starts. */
const pauseMs = 200;

const getRowName = ({ ours, name, peer }: Workload): string => `cluster/${ours}/${name}-vs-${peer}`;

/** Compares three nodes and a remote client with a peer. */
export async function benchCluster(): Promise<Row[]> {
  const selected = workloads.filter(
    (workload) => isSelected(getRowName(workload)) && isContending(workload.ours),
  );
  // Only a row's two clusters run, because even an idle one uses CPU time. Each size of value gets
  // new ones, so that no row pays for the data of another.
  const getGroup = ({ ours, peer, load }: Workload) => `${ours} ${peer} ${load.valueBytes}`;
  const rows: Row[] = [];
  for (const key of new Set(selected.map(getGroup))) {
    const group = selected.filter((workload) => getGroup(workload) === key);
    const { ours, peer } = group[0] as Workload;
    await withContenders([ours, peer].filter(isContending), async (contenders) => {
      for (const workload of group) rows.push(await measure(workload, contenders));
    });
  }
  return rows;
}

async function measure(workload: Workload, contenders: Contenders): Promise<Row> {
  const { load, ours, peer, goalRatio } = workload;
  const name = getRowName(workload);
  const isLatency = load.inFlight === 1;
  const series = await takeTurns({
    contenders: [...contenders.values()],
    async measure({ members, run }, durationMs) {
      const beforeMs = readCpuMs(members);
      const { p50Ms, perSecond, successes } = await run({ ...load, durationMs });
      const cpuMs = (readCpuMs(members) - beforeMs) / successes;
      return { sample: isLatency ? p50Ms : perSecond, cpuMs };
    },
    settle: () => sleep(pauseMs),
  });
  const results = [...contenders].map(([who, contender], at) => ({
    who,
    contender,
    samples: series[at]?.map(({ sample }) => sample) ?? [],
    cpuMs: series[at]?.map(({ cpuMs }) => cpuMs) ?? [],
  }));
  const costs = results
    .filter(({ contender }) => contender.members.length > 0)
    .map(({ who, cpuMs }) => `${who} ${median(cpuMs).toFixed(3)} ms`);
  console.error(`${name}: CPU time of all nodes for a call: ${costs.join(", ")}`);
  const getSamples = (name: ContenderName) =>
    results.find(({ who }) => who === name)?.samples ?? [];
  return createRow({
    name,
    ...(isLatency ? { unit: "ms", better: "less" } : { unit: "calls/s", better: "more" }),
    samples: getSamples(ours),
    ...(isContending(peer) && {
      peer: { name: findTitle(peer) ?? peer, samples: getSamples(peer) },
    }),
    goalRatio,
  });
}
