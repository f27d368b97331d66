/** Renders docs/benchmarks.md: the few results that help a user choose. */
import type { Row } from "../../bench/src/row.js";
import { formatPeer, formatQuantity, formatTable, formatValue } from "./format.js";

/**
 * The rows of the table: a description of the work, and the name of its result for each
 * alternative. Only results whose members use QUIC, as they do by default, belong here.
 */
const selection: Readonly<Record<string, readonly string[]>> = {
  "Write 256 B, one at a time": ["cluster/quic/put-256B-p50"],
  "Write 256 B, 20 per second, on a new cluster": ["quiet/quic/cold-20-puts-per-second-p50Ms"],
  "Write 256 B, 64 at a time": ["cluster/quic/put-256B-64-in-flight"],
  "Write 64 KiB, 32 at a time": ["cluster/quic/put-64KiB-32-in-flight"],
  "Linearizable read, 1,000 at a time": ["cluster/quic/get-1000-in-flight"],
  "Transaction on two rows, one at a time": [
    "databases/quic/transfer-p50-vs-redis",
    "databases/quic/transfer-p50-vs-postgres",
  ],
  "Transaction on two rows, 64 at a time": [
    "databases/quic/transfer-64-in-flight-vs-redis",
    "databases/quic/transfer-64-in-flight-vs-postgres",
  ],
  "Write 256 B through the etcd API, 1,000 at a time": [
    "etcd/auto/put-256B-1000-in-flight/perSecond",
  ],
  "Outage when the leader's process is killed": ["failover/sigkill-auto-median"],
  "Outage when the leader is partitioned": ["failover/partitioned-auto-median"],
  "Outage when the leader shuts down": ["failover/sigterm-auto-median"],
  "Memory of an idle node": ["quiet/quic/idle-memory-per-node"],
  "CPU use of an idle node": ["quiet/quic/idle-cpu-time-per-node"],
};

const introduction = `# Benchmarks

Three nodes and their client on QUIC, with mutual TLS, the memory engine, and an fsync on two nodes
before a write is acknowledged. Times are medians. **Bold** marks the rows that Octopii loses.`;

const method = `All processes share [one small machine](../bench/RESULTS.md#runs) and use loopback,
so expect other absolute figures on your hardware. Even the
[ratios vary](../bench/README.md#how-much-the-ratios-vary). Each alternative also has three servers and waits
for two to fsync. Redis and PostgreSQL run without TLS or automatic failover. The outages and the
etcd API were measured with \`transport: "auto"\`, and the other rows with \`"quic"\`. By default,
only the members use QUIC, and clients use TCP.`;

const furtherReading = `## Full results

The [full results](../bench/RESULTS.md) add tail latencies, LMDB, and the parts that you can use
alone: RPC, the write-ahead log, Raft and file transfer. You can also
[run the benchmarks](../bench/README.md) on your own hardware.`;

/** Returns the Markdown blocks of the page. Throws if a comparison is missing from `rows`. */
export function renderOverview(rows: readonly Row[]): string[] {
  const cells = Object.entries(selection).flatMap(([work, names]) =>
    names.map((name) => {
      const { ours, theirs } = formatComparison(rows, name);
      return [work, ours, theirs];
    }),
  );
  const table = formatTable(["Work", "Octopii", "Alternative"], cells);
  const chart =
    "![Write throughput of Octopii and etcd by concurrency](images/benchmark-throughput-by-concurrency.svg)";
  return [introduction, table, method, chart, renderTcpResults(rows), furtherReading];
}

function renderTcpResults(rows: readonly Row[]): string {
  const compare = (name: string): string => {
    const { ours, theirs } = formatComparison(rows, name);
    return `${ours} against ${theirs}`;
  };
  return `## With TCP

[\`transport: "tcp"\`](reference/core.md#choose-a-transport) is faster than QUIC, especially
for large values. Writes of 64 KiB reach ${compare("cluster/tcp/put-64KiB-32-in-flight")}.

[Tables](../bench/RESULTS.md#tables) and [jobs](../bench/RESULTS.md#jobs-and-topics) were measured
only with TCP, so expect less with the default:

- Inserting a row with three indexes: ${compare("tables/insert-with-3-indexes-1000-in-flight")}.
- Reading 20 rows by an index: ${compare("tables/page-of-20-rows-by-index-64-in-flight")}.
- Running empty jobs: ${compare("jobs/enqueue-and-complete-100000-jobs-vs-redis")}, and
  ${compare("jobs/enqueue-and-complete-100000-jobs-vs-postgres")}.
- Starting a job: ${compare("jobs/from-enqueue-to-start-p50-vs-redis")}.`;
}

function formatComparison(rows: readonly Row[], name: string): { ours: string; theirs: string } {
  const row = rows.find((candidate) => candidate.name === name);
  if (row === undefined || row.peer === null || row.peerValue === null)
    throw new Error(`bench/results has no "${name}" with a peer. Record it, or edit overview.ts.`);
  const theirs = `${formatQuantity(row.peerValue, row.unit)} (${formatPeer(row.peer)})`;
  return { ours: formatValue(row), theirs };
}
