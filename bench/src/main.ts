import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { parseArgs } from "node:util";
import { benchClusterMemory } from "./cluster/memory.js";
import { benchClusterMetrics } from "./cluster/metrics.js";
import { benchClusterSpeed } from "./cluster/speed.js";
import { benchClusterVariants } from "./cluster/variants.js";
import { benchFailover } from "./failover/failover.js";
import { benchRaftAllocations } from "./raft/allocations.js";
import { benchRaft } from "./raft/raft.js";
import type { Row } from "./row.js";
import { benchRpc } from "./rpc/rpc.js";
import { benchShippingLane } from "./shipping-lane/shipping-lane.js";
import { benchSimulator } from "./simulator/simulator.js";
import { benchStoreBlocking } from "./store/blocking.js";
import { benchStoreLarge } from "./store/large.js";
import { benchStoreSpeed } from "./store/speed.js";
import { benchTransport } from "./transport/transport.js";
import { benchWalrusChoices } from "./walrus/choices.js";
import { benchWalrusOpening } from "./walrus/open-log.js";
import { benchWalrusSpeed } from "./walrus/walrus.js";

/** A prefix such as `walrus` selects all benchmarks whose names start with `walrus-`. */
const groups: Readonly<Record<string, (progress: (line: string) => void) => Promise<Row[]>>> = {
  failover: benchFailover,
  "raft-speed": benchRaft,
  "raft-allocations": benchRaftAllocations,
  transport: benchTransport,
  rpc: benchRpc,
  "shipping-lane": benchShippingLane,
  simulator: benchSimulator,
  // First of its group, because the others grow the heap that it measures.
  "store-large": benchStoreLarge,
  "store-speed": benchStoreSpeed,
  "store-blocking": benchStoreBlocking,
  "cluster-speed": benchClusterSpeed,
  "cluster-variants": benchClusterVariants,
  "cluster-metrics": benchClusterMetrics,
  "cluster-memory": benchClusterMemory,
  "walrus-speed": benchWalrusSpeed,
  "walrus-opening": benchWalrusOpening,
  "walrus-choices": benchWalrusChoices,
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
  const rows: Row[] = [];
  for (const name of names) rows.push(...((await groups[name]?.(progress)) ?? []));
  for (const row of rows) process.stdout.write(`${line(row)}\n`);
  if (values.json !== undefined)
    writeFileSync(values.json, `${JSON.stringify({ ...context(), rows }, null, 2)}\n`);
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

function context(): Record<string, unknown> {
  const [cpu] = cpus();
  return {
    machine: {
      cpu: cpu?.model ?? "unknown",
      cores: cpus().length,
      memoryBytes: totalmem(),
      platform: `${process.platform} ${process.arch}`,
    },
    versions: { node: process.version, v8: process.versions.v8 },
    commit: execFileSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" }).trim(),
  };
}

process.exitCode = await main();
