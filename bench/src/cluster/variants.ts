import { readFileSync } from "node:fs";
import { createRow, type Row } from "../row.js";
import { type Contender, type Setup, withContenders } from "./contenders.js";
import { DelayProxy } from "./delay-proxy.js";
import { readSettings, type Settings } from "./settings.js";
import {
  createRows,
  createSmallPuts,
  defaultContenders,
  sampleWorkload,
  type Workload,
} from "./workload.js";

const puts: readonly Workload[] = [
  { name: "put-256B-1000-in-flight", load: createSmallPuts(1_000), figure: "perSecond" },
  { name: "put-256B-p50", load: createSmallPuts(1), figure: "p50Ms" },
];

const gets: Workload = {
  name: "get-1000-in-flight",
  load: { ...createSmallPuts(1_000), operation: "get", keys: 1_000 },
  figure: "perSecond",
};

/** Reports packets per write, an embedded caller, other cluster sizes, and a slower network. */
export async function benchClusterVariants(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const proxy = new DelayProxy();
  const runVariant = async (variant: string, setup: Omit<Setup, "etcd">, all = puts) => {
    const workloads = all
      .map((workload) => ({ ...workload, name: `${variant}/${workload.name}` }))
      .filter(({ name }) => settings.isRowSelected(name));
    const names = workloads.length === 0 ? [] : settings.select(defaultContenders);
    return withContenders(names, { ...setup, etcd: settings.etcd }, async (contenders) => {
      const rows: Row[] = [];
      for (const workload of workloads) {
        const samples = await sampleWorkload(workload, contenders, settings);
        rows.push(...createRows(workload, samples, settings));
      }
      return rows;
    });
  };
  try {
    return [
      ...(await countPacketsPerPut(settings)),
      ...(await runVariant("caller-in-leader", { isEmbedded: true }, [...puts, gets])),
      ...(await runVariant("1-node", { size: 1 })),
      ...(await runVariant("3-nodes", { size: 3 })),
      ...(await runVariant("5-nodes", { size: 5 })),
      ...(await runVariant("5ms-round-trip", { route: (port) => proxy.route(port) })),
    ];
  } finally {
    proxy.close();
  }
}

/** Runs one cluster at a time, because the kernel counts the packets of all processes. */
async function countPacketsPerPut(settings: Settings): Promise<Row[]> {
  const { rounds, roundMs, etcd, progress } = settings;
  if (!settings.isRowSelected("packets-per-put")) return [];
  const rows: Row[] = [];
  for (const name of settings.select(["tcp", "quic"])) {
    progress(`cluster: packets-per-put: ${name}`);
    const samples: number[] = [];
    await withContenders([name], { etcd }, async (contenders) => {
      const contender = contenders.get(name) as Contender;
      for (let round = 0; round <= rounds; round++) {
        const before = readSentPackets();
        const { successes } = await contender.run({ ...createSmallPuts(1), durationMs: roundMs });
        if (round > 0) samples.push((readSentPackets() - before) / successes);
      }
    });
    const figure = { name: `cluster/${name}/packets-per-put`, unit: "packets", samples };
    rows.push(createRow({ ...figure, better: "less", ...(name === "quic" && { goal: 8 }) }));
  }
  return rows;
}

/** Returns the TCP segments and UDP datagrams sent in this network namespace. Needs Linux. */
function readSentPackets(): number {
  const lines = readFileSync("/proc/net/snmp", "utf8").split("\n");
  const readCounter = (protocol: string, counter: string): number => {
    const [names = [], values = []] = lines
      .filter((line) => line.startsWith(`${protocol}:`))
      .map((line) => line.split(" "));
    return Number(values[names.indexOf(counter)]);
  };
  return readCounter("Tcp", "OutSegs") + readCounter("Udp", "OutDatagrams");
}
