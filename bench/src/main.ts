import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { benchClusterDatabases } from "./cluster/databases/databases.js";
import { benchQuiet } from "./cluster/quiet.js";
import { benchCluster } from "./cluster/speed.js";
import { benchEmbedded } from "./embedded/embedded.js";
import { benchEtcd } from "./etcd/etcd.js";
import { benchFailover } from "./failover/failover.js";
import { benchJobs } from "./jobs/jobs.js";
import { benchBackup } from "./load/backup.js";
import { benchBusy } from "./load/busy.js";
import { runIsolated } from "./load/isolated.js";
import { benchLarge } from "./load/large.js";
import { benchRaft } from "./raft/raft.js";
import type { Row } from "./row.js";
import { benchRpc } from "./rpc/rpc.js";
import { describeRun, type Run } from "./run.js";
import { benchShippingLane, benchSmallFiles } from "./shipping-lane/shipping-lane.js";
import { benchStoreBlocking } from "./store/blocking.js";
import { benchStoreLarge } from "./store/large.js";
import { benchStoreSpeed } from "./store/speed.js";
import { benchTables } from "./tables/tables.js";
import { benchTransport } from "./transport/transport.js";
import { benchWalrusOpening } from "./walrus/open-log.js";
import { benchWalrusSpeed } from "./walrus/walrus.js";

/** A prefix such as `walrus` selects all benchmarks whose names start with `walrus-`. */
const groups: Readonly<Record<string, (progress: (line: string) => void) => Promise<Row[]>>> = {
  quiet: benchQuiet,
  failover: benchFailover,
  "raft-speed": benchRaft,
  transport: benchTransport,
  rpc: benchRpc,
  "shipping-lane": benchShippingLane,
  "shipping-lane-small-files": benchSmallFiles,
  busy: benchBusy,
  large: benchLarge,
  backup: benchBackup,
  wan: (progress) => runIsolated("wan", progress),
  // First of its group, because the others grow the heap that it measures.
  "store-large": benchStoreLarge,
  "store-speed": benchStoreSpeed,
  "store-blocking": benchStoreBlocking,
  embedded: benchEmbedded,
  tables: benchTables,
  jobs: benchJobs,
  etcd: benchEtcd,
  "cluster-speed": benchCluster,
  databases: benchClusterDatabases,
  "walrus-speed": benchWalrusSpeed,
  "walrus-opening": benchWalrusOpening,
};

const progress = (line: string): void => void process.stderr.write(`${line}\n`);

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { json: { type: "string" } },
  });
  const selectBenchmarks = (word: string): string[] =>
    Object.keys(groups).filter((name) => name === word || name.startsWith(`${word}-`));
  const names =
    positionals.length === 0 ? Object.keys(groups) : positionals.flatMap(selectBenchmarks);
  const unknown = positionals.filter((word) => selectBenchmarks(word).length === 0);
  if (unknown.length > 0) {
    progress(
      `Unknown benchmark "${unknown.join('", "')}". Choose from: ${Object.keys(groups).join(", ")}.`,
    );
    return 2;
  }
  const context = await describeRun();
  const benchmarks: Run["benchmarks"] = {};
  for (const name of names) benchmarks[name] = (await groups[name]?.(progress)) ?? [];
  const rows = Object.values(benchmarks).flat();
  for (const row of rows) process.stdout.write(`${line(row)}\n`);
  if (values.json !== undefined) {
    mkdirSync(dirname(values.json), { recursive: true });
    writeFileSync(values.json, `${JSON.stringify({ ...context, benchmarks }, null, 2)}\n`);
  }
  const met = rows.filter((row) => row.met === true).length;
  const missed = rows.filter((row) => row.met === false).length;
  const missing = rows.filter((row) => row.peer !== null && row.peerValue === null).length;
  process.stdout.write(
    `${met} goals met, ${missed} missed${missing > 0 ? `, ${missing} peers missing` : ""}\n`,
  );
  return missed + missing === 0 ? 0 : 1;
}

function line({
  name,
  value,
  unit,
  peer,
  peerValue,
  ratio,
  goal,
  goalRatio,
  met,
  samples,
}: Row): string {
  const verdict = met === null ? "" : met ? "met" : "MISSED";
  const comparison =
    peer === null
      ? ""
      : `, ${peer}: ${peerValue === null ? "missing" : show(peerValue)}${ratio === null ? "" : ` (${showRatio(ratio)})`}`;
  const spread =
    samples.length > 1 ? ` [${show(Math.min(...samples))} to ${show(Math.max(...samples))}]` : "";
  const aim = goalRatio !== null ? showRatio(goalRatio) : goal === null ? null : show(goal);
  return `${name}: ${show(value)} ${unit}${spread}${comparison}${aim === null ? "" : `, goal ${aim}: ${verdict}`}`;
}

const show = (value: number): string =>
  Math.abs(value) >= 100 ? Math.round(value).toLocaleString("en") : value.toFixed(2);

const showRatio = (ratio: number): string => `${ratio.toFixed(ratio < 0.1 ? 3 : 2)}x`;

process.exitCode = await main();
