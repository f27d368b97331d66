/** For each API, the work that its rows measure, by the name of the row. */
type Table = Record<string, Record<string, string>>;

/** The tables of docs/benchmarks.md, by their headings. Octopii has default options in all. */
const tables: Record<string, Table> = {
  "Calls from request handlers": {
    "`defineStateMachine`": {
      "calls/client/put": "write one of 100,000 rows from a client, 64 at a time",
      "calls/follower/put": "write a row on a follower, 64 at a time",
      "calls/follower/put-one-at-a-time": "write a row on a follower, one at a time",
      "calls/leader/put": "write a row on the leader, 64 at a time",
      "calls/client/put-64KiB": "write 64 KiB from a client, 64 at a time",
      "calls/client/get": "read a row from a client, 64 at a time",
      "calls/client/page-of-20": "read 20 rows from a client, 64 at a time",
    },
    "Hand-written `StateMachine`": {
      "calls/leader/hand-written-put": "write a row on the leader, 64 at a time",
    },
  },
  "Replicated writes": {
    "`defineStateMachine`": {
      "libraries/typed/100-items/one-at-a-time": "map of 100 items, one write at a time",
      "libraries/typed/100-items/64-in-flight": "map of 100 items, 64 writes at a time",
      "libraries/typed/100-items/1000-in-flight": "map of 100 items, 1,000 writes at a time",
      "libraries/typed/100000-items/one-at-a-time": "map of 100,000 items, one write at a time",
      "libraries/typed/100000-items/64-in-flight": "map of 100,000 items, 64 writes at a time",
      "libraries/typed/100000-items/1000-in-flight": "map of 100,000 items, 1,000 writes at a time",
      "libraries/typed/1000000-items/one-at-a-time": "map of 1,000,000 items, one write at a time",
      "libraries/typed/1000000-items/64-in-flight": "map of 1,000,000 items, 64 writes at a time",
      "libraries/typed/1000000-items/1000-in-flight":
        "map of 1,000,000 items, 1,000 writes at a time",
      "cluster/typed/put-map-of-100-vs-etcd": "map of 100 items, 64 writes at a time from a client",
    },
    "Hand-written `StateMachine`": {
      "libraries/hand-written/100000-items/one-at-a-time":
        "map of 100,000 items, one write at a time",
      "libraries/hand-written/100000-items/64-in-flight":
        "map of 100,000 items, 64 writes at a time",
      "libraries/hand-written/100000-items/1000-in-flight":
        "map of 100,000 items, 1,000 writes at a time",
    },
  },
  "A large typed state": {
    "`defineStateMachine`": {
      "typed/scan/command-sweeps-map": "scan 100,000 rows in a command",
      "typed/scan/command-reads-nested": "scan 100,000 rows and their nested objects in a command",
      "typed/scan/query-sums-field": "scan 100,000 rows in a query",
      "typed/scan/query-for-of-map": "scan 100,000 rows and their nested objects in a query",
      "typed/heap-per-row": "heap for each of a million rows",
      "typed/longest-block-snapshot": "longest pause in a snapshot of a million rows",
      "typed/longest-block-backup": "longest pause in a backup",
      "typed/longest-block-follower-restart": "longest pause while a follower restarts",
      "typed/longest-block-new-member": "longest pause while a member joins",
      "typed/elections": "elections during these four operations",
      "typed/failed-calls": "failed calls during these four operations",
    },
  },
  "The parts alone": {
    "`walrus`": {
      "walrus/append-one-at-a-time": "append to the log, one entry at a time",
      "walrus/append-batches-of-1000": "append to the log in batches of 1,000",
      "walrus/read-one-at-a-time": "read one entry at a time",
      "walrus/read-in-batches": "read in batches",
    },
    "`rpc`": {
      "rpc/unary-64B-p50": "echo 64 B, one at a time",
      "rpc/unary-64B-64-in-flight": "echo 64 B, 64 at a time",
      "rpc/unary-1MiB": "echo 1 MiB",
      "rpc/server-stream-64B": "stream messages of 64 B",
    },
    "`shipping-lane`": {
      "shipping-lane/large-file": "send a file of 256 MiB",
      "shipping-lane/small-files": "send 3,000 files of 4 KiB",
    },
    "`raft`": {
      "raft/proposals-1-in-flight": "commit in memory, one at a time",
      "raft/proposals-256-in-flight": "commit in memory, 256 at a time",
    },
    "`transport-tcp`": {
      "transport/tcp-bulk": "one stream on loopback",
    },
    "`transport-quic`": {
      "transport/quic-bulk": "one stream on loopback",
      "transport/quic-bulk-mtu-1500": "one stream with an MTU of 1,500",
    },
  },
  "Reads, writes and jobs": {
    "The store's `kv`": {
      "cluster/node/put-256B-one-at-a-time-vs-etcd": "write 256 B, one at a time",
      "quiet/20-puts-a-second": "write 256 B, 20 per second, on a new cluster",
      "quiet/settled/20-puts-a-second": "write 256 B, 20 per second, on a settled cluster",
      "cluster/node/put-256B-64-in-flight-vs-etcd": "write 256 B, 64 at a time",
      "cluster/node/put-256B-1000-in-flight-vs-etcd": "write 256 B, 1,000 at a time",
      "cluster/node/put-8KiB-vs-etcd": "write 8 KiB, 32 at a time",
      "cluster/node/put-64KiB-vs-etcd": "write 64 KiB, 32 at a time, to `octopii node`",
      "cluster/embedded/put-64KiB-vs-etcd": "write 64 KiB, 32 at a time, to `startNode()`",
      "cluster/node/get-1000-in-flight-vs-etcd": "linearizable read, 1,000 at a time",
    },
    "`defineStore`": {
      "cluster/embedded/transfer-one-at-a-time-vs-redis": "transaction on two rows, one at a time",
      "cluster/embedded/transfer-one-at-a-time-vs-postgres":
        "transaction on two rows, one at a time",
      "cluster/embedded/transfer-64-in-flight-vs-redis": "transaction on two rows, 64 at a time",
      "cluster/embedded/transfer-64-in-flight-vs-postgres": "transaction on two rows, 64 at a time",
      "tables/insert-with-3-indexes": "insert a row with three indexes, 1,000 at a time",
      "tables/page-of-20": "read 20 rows by an index, 64 at a time",
      "embedded/memory/row": "read a row in a single node's own process",
      "embedded/memory/page": "read 20 rows in a single node's own process",
      "jobs/throughput-vs-bullmq": "run empty jobs",
      "jobs/throughput-vs-graphile-worker": "run empty jobs",
      "jobs/latency-vs-bullmq": "start a job",
      "jobs/latency-vs-graphile-worker": "start a job",
    },
  },
  "A busy application": {
    "`defineStore`": {
      "busy/follower-writes-auto": "write 4 KiB, 200 per second, from busy followers",
      "busy/application-embedded-write": "write 4 KiB in a busy application",
      "busy/application-worker-write": "write 4 KiB in a busy application, node on a worker thread",
      "busy/application-embedded-read": "linearizable read in a busy application",
      "busy/application-worker-read":
        "linearizable read in a busy application, node on a worker thread",
      "busy/application-embedded-cpu": "CPU time per call in a busy application",
      "busy/application-worker-cpu":
        "CPU time per call in a busy application, node on a worker thread",
    },
  },
  "Failover and idle cost": {
    "The store's `kv`": {
      "failover/rolling": "outage in a rolling restart",
      "failover/sigkill": "outage when the leader's process is killed",
      "failover/partitioned": "outage when the leader is partitioned",
    },
    "`defineStore`": {
      "busy/failover-under-a-burst": "finish 3,000 commands after the leader is killed",
    },
    "`octopii node`": {
      "quiet/idle-memory": "memory of an idle node, on a new cluster",
      "quiet/settled/idle-memory": "memory of an idle node, on a settled cluster",
      "quiet/idle-cpu": "CPU use of an idle node, on a new cluster",
      "quiet/settled/idle-cpu": "CPU use of an idle node, on a settled cluster",
    },
  },
};

export interface PageRow {
  readonly heading: string;
  readonly name: string;
  readonly title: string;
}

export const pageRows: readonly PageRow[] = Object.entries(tables).flatMap(([heading, table]) =>
  Object.entries(table).flatMap(([api, rows]) =>
    Object.entries(rows).map(([name, work]) => ({ heading, name, title: `${api}: ${work}` })),
  ),
);

const readmeNames = [
  "calls/client/put",
  "cluster/typed/put-map-of-100-vs-etcd",
  "walrus/append-one-at-a-time",
  "rpc/unary-64B-64-in-flight",
  "shipping-lane/large-file",
  "transport/quic-bulk-mtu-1500",
];

/** The rows that the README repeats. Keep at least two losses among them. */
export const readmeRows: readonly PageRow[] = pageRows
  .filter(({ name }) => readmeNames.includes(name))
  .map((row) => ({ ...row, heading: "Measured comparisons" }));
