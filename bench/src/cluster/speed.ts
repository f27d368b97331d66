import { median, type Row } from "../row.js";
import { type ContenderName, type Contenders, withContenders } from "./contenders.js";
import { readSettings, type Settings } from "./settings.js";
import {
  createRows,
  createSmallPuts,
  defaultContenders,
  sampleWorkload,
  type Workload,
} from "./workload.js";

const withFloor: readonly ContenderName[] = [...defaultContenders, "floor"];

const saturation: Workload = {
  name: "put-256B-1000-in-flight",
  load: createSmallPuts(1_000),
  figure: "perSecond",
  contenders: withFloor,
  goals: { tcp: 7, quic: 5 },
};

/** Its rate is set at run time. */
const fixedRate: Workload = {
  name: "put-256B-fixed-rate-p99",
  load: createSmallPuts(1),
  figure: "p99Ms",
  goals: { tcp: 1, quic: 1 },
};

const workloads: readonly Workload[] = [
  saturation,
  {
    name: "put-256B-64-in-flight",
    load: createSmallPuts(64),
    figure: "perSecond",
    contenders: withFloor,
    goals: { tcp: 4, quic: 3 },
  },
  {
    name: "put-256B-p50",
    load: createSmallPuts(1),
    figure: "p50Ms",
    contenders: withFloor,
    goals: { tcp: 1, quic: 1 },
  },
  fixedRate,
  {
    name: "get-1000-in-flight",
    load: { ...createSmallPuts(1_000), operation: "get", keys: 1_000 },
    figure: "perSecond",
    goals: { tcp: 10, quic: 7 },
  },
  {
    name: "put-256B-key-1KiB-1000-in-flight",
    load: { ...createSmallPuts(1_000), keyBytes: 256, valueBytes: 1_024 },
    figure: "perSecond",
    contenders: withFloor,
    goals: { tcp: 5, quic: 2.5 },
  },
  {
    name: "put-64KiB-32-in-flight",
    load: { ...createSmallPuts(32), valueBytes: 64 * 1_024, keys: 100 },
    figure: "perSecond",
    contenders: [...withFloor, "quic-jumbo"],
    goals: { tcp: 1.25, quic: 0.5, "quic-jumbo": 1 },
  },
];

/** Compares three nodes and a remote client with etcd and with the floor. */
export async function benchClusterSpeed(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const selected = workloads.filter(({ name }) => settings.isRowSelected(name));
  const rows: Row[] = [];
  // Each value size gets new clusters, so that no row pays for the data of another.
  for (const bytes of new Set(selected.map(({ load }) => load.valueBytes))) {
    const group = selected.filter(({ load }) => load.valueBytes === bytes);
    rows.push(...(await runOnNewClusters(group, settings)));
  }
  return rows;
}

function runOnNewClusters(selected: readonly Workload[], settings: Settings): Promise<Row[]> {
  const names = new Set(selected.flatMap(({ contenders = defaultContenders }) => contenders));
  return withContenders(
    settings.select([...names]),
    { etcd: settings.etcd },
    async (contenders) => {
      const rows: Row[] = [];
      for (const next of selected) {
        const workload = next === fixedRate ? await setRate(contenders, settings) : next;
        const samples = await sampleWorkload(workload, contenders, settings);
        rows.push(...createRows(workload, samples, settings));
      }
      return rows;
    },
  );
}

/** Sets the rate to half of etcd's current maximum, or to 1,000 per second without etcd. */
async function setRate(contenders: Contenders, settings: Settings): Promise<Workload> {
  const etcdAlone: Workload = { ...saturation, name: "maximum rate", contenders: ["etcd"] };
  const samples = await sampleWorkload(etcdAlone, contenders, settings);
  const ratePerSecond = median(samples.get("etcd") ?? [2_000]) / 2;
  settings.progress(`cluster: the fixed rate is ${Math.round(ratePerSecond)} calls/s`);
  return { ...fixedRate, load: { ...fixedRate.load, ratePerSecond } };
}
