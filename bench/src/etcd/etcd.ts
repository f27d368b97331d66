import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Cluster } from "../cluster/cluster.js";
import { buildEtcd, type EtcdApi, startEtcdCluster } from "../cluster/etcd-cluster.js";
import { startOctopiiEtcdCluster } from "../cluster/octopii-cluster.js";
import { readSettings, type Settings } from "../cluster/settings.js";
import { compareWithEtcd } from "../cluster/workload.js";
import { createCountRow, runSeries } from "../failover/failover.js";
import type { SystemChoice } from "../failover/systems.js";
import { createRow, median, type Row } from "../row.js";
import { readSize, withDirectory } from "../store/cluster.js";
import { buildBenchmarkTool, runBenchmarkTool, type ToolResult } from "./benchmark-tool.js";
import { measureBlocks } from "./blocking.js";

type Transport = "auto" | "tcp";
type Clusters = Map<Transport | "etcd", Cluster & EtcdApi>;

interface Workload {
  readonly name: string;
  readonly command: readonly string[];
  /** The requests of a round. Fewer would mostly time the tool's 300 TLS handshakes. */
  readonly requests: number;
  /** The length of the warm-up, in rounds. */
  readonly warmUpRounds: number;
  /** Writes the keys that the workload reads. */
  readonly setup?: { readonly command: readonly string[]; readonly total: number };
}

const goalRatio = 0.7;
const clients = ["--clients=1000", "--conns=100"];
const put = ["put", "--val-size=256", "--sequential-keys"];

const workloads: readonly Workload[] = [
  {
    name: "put-256B-1000-in-flight",
    command: [...put, "--key-space-size=100000", ...clients],
    requests: 25_000,
    // Each run of the tool starts at the first key, so only the warm-up can write all of them.
    warmUpRounds: 4,
  },
  {
    name: "range-256B-1000-in-flight",
    command: ["range", "b", "--consistency=l", ...clients],
    requests: 50_000,
    warmUpRounds: 1,
    // The tool's keys are padded varints. Those of one byte are the even codes, which include "b".
    setup: { command: [...put, "--key-size=1", "--key-space-size=64"], total: 128 },
  },
];
const outageName = "outage-after-sigkill";

/** Drives `octopii node --etcd` and etcd with the same clients of the etcd API. */
export async function benchEtcd(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const tool = buildBenchmarkTool(progress);
  // Octopii's outages need the Go client even if etcd was not selected.
  const client = tool && (settings.etcd ?? buildEtcd(progress))?.client;
  if (!tool || !client) return [createCountRow("etcd/failed-go-builds", "builds", 1, 0)];
  // By default, members prefer QUIC. TCP runs only if it is named.
  const transports = settings
    .select(process.env.OCTOPII_BENCH_CONTENDERS === undefined ? ["quic"] : ["quic", "tcp"])
    .map((name): Transport => (name === "tcp" ? name : "auto"));
  const selected = workloads.filter(({ name }) => settings.isRowSelected(name));
  const rows: Row[] = [];
  if (selected.length > 0)
    await withClusters(transports, settings, async (clusters) => {
      for (const workload of selected)
        rows.push(...(await measureWorkload(workload, tool, clusters, settings)));
    });
  if (settings.isRowSelected(outageName))
    rows.push(...(await measureOutages(transports, client, settings)));
  if (settings.isRowSelected("longest-block")) rows.push(...(await measureBlocks(tool)));
  return rows;
}

function withClusters(
  transports: readonly Transport[],
  { etcd, progress }: Settings,
  run: (clusters: Clusters) => Promise<void>,
): Promise<void> {
  return withDirectory(async (parent) => {
    const clusters: Clusters = new Map();
    try {
      for (const transport of transports) {
        const directory = join(parent, `etcd-${transport}`);
        const cluster = await startOctopiiEtcdCluster({ directory, transport });
        clusters.set(transport, cluster);
        const leader = cluster.members.indexOf(await cluster.findLeader()) + 1;
        progress(`etcd: ${transport}: node ${leader} is the leader`);
      }
      if (etcd !== null) {
        const directory = join(parent, "etcd");
        mkdirSync(directory);
        clusters.set("etcd", await startEtcdCluster(etcd, { directory }));
      }
      await run(clusters);
    } finally {
      for (const cluster of clusters.values()) await cluster.close();
    }
  });
}

async function measureWorkload(
  { name, command, requests, warmUpRounds, setup }: Workload,
  tool: string,
  clusters: Clusters,
  settings: Settings,
): Promise<Row[]> {
  const total = readSize("OCTOPII_BENCH_REQUESTS", requests);
  for (const [who, cluster] of clusters) {
    if (setup && (await runBenchmarkTool(tool, cluster, setup.command, setup.total)).failures > 0)
      throw new Error(`${who} failed to write the keys for ${name}.`);
    await runBenchmarkTool(tool, cluster, command, warmUpRounds * total);
  }
  const results = new Map<string, ToolResult[]>();
  for (let round = 1; round <= settings.rounds; round++) {
    for (const [who, cluster] of clusters) {
      const result = await runBenchmarkTool(tool, cluster, command, total);
      results.set(who, [...(results.get(who) ?? []), result]);
      settings.progress(`etcd: ${name}, round ${round}: ${who} ${Math.round(result.perSecond)}/s`);
    }
  }
  return [...results].flatMap(([who, rounds]) => {
    if (who === "etcd") return [];
    const compare = (figure: "perSecond" | "p99Ms", goal?: number) => {
      const theirs = results.get("etcd")?.map((round) => round[figure]);
      return {
        name: `etcd/${who}/${name}/${figure}`,
        samples: rounds.map((round) => round[figure]),
        ...compareWithEtcd(theirs, goal, settings),
      };
    };
    return [
      createRow({ ...compare("perSecond", goalRatio), unit: "calls/s", better: "more" }),
      createRow({ ...compare("p99Ms"), unit: "ms", better: "less" }),
    ];
  });
}

/** The systems run at the same time, because an outage is mostly waiting. */
async function measureOutages(
  transports: readonly Transport[],
  etcdClient: string,
  settings: Settings,
): Promise<Row[]> {
  const { etcd, rounds: count, progress } = settings;
  const rows: Row[] = [];
  const measure = async (who: string, system: SystemChoice): Promise<number[]> => {
    const report = (line: string): void => progress(`etcd: ${outageName}, ${who}: ${line}`);
    const outages = await runSeries({ system, event: "sigkill", count }, report);
    const unfinished = count - outages.length;
    if (unfinished > 0)
      rows.push(createCountRow(`etcd/${who}/unfinished`, "events", unfinished, 0));
    return outages.map(({ ms }) => ms);
  };
  const [theirs, ...ours] = await Promise.all([
    etcd === null ? [] : measure("etcd", etcd),
    ...transports.map((transport) => measure(transport, { transport, etcdClient })),
  ]);
  // The kills are not paired, so the ratio is that of the medians.
  const value = theirs.length === 0 ? null : median(theirs);
  const { peer } = compareWithEtcd(theirs, undefined, settings);
  const comparison = peer && { peer: { name: peer.name, value }, goalRatio: 1 };
  for (const [position, samples] of ours.entries()) {
    const name = `etcd/${transports[position]}/${outageName}`;
    if (samples.length > 0)
      rows.push(createRow({ name, unit: "ms", better: "less", samples, ...comparison }));
  }
  return rows;
}
