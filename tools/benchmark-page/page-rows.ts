/** The rows of docs/benchmarks.md, each with its title. Octopii has default options in all. */
export const pageRows: Readonly<Record<string, string>> = {
  "cluster/node/put-256B-one-at-a-time-vs-etcd": "Write 256 B, one at a time",
  "quiet/20-puts-a-second": "Write 256 B, 20 per second, on a new cluster",
  "quiet/settled/20-puts-a-second": "Write 256 B, 20 per second, on a settled cluster",
  "cluster/node/put-256B-64-in-flight-vs-etcd": "Write 256 B, 64 at a time",
  "cluster/node/put-256B-1000-in-flight-vs-etcd": "Write 256 B, 1,000 at a time",
  "cluster/etcd-api/put-256B-64-in-flight-vs-etcd": "Write 256 B by the etcd API, 64 at a time",
  "cluster/node/put-8KiB-vs-etcd": "Write 8 KiB, 32 at a time",
  "cluster/node/put-64KiB-vs-etcd": "Write 64 KiB, 32 at a time, to `octopii node`",
  "cluster/embedded/put-64KiB-vs-etcd": "Write 64 KiB, 32 at a time, to `startNode()`",
  "libraries/typed/100000-items/one-at-a-time":
    "`defineStateMachine`, 100,000 items: write 256 B, one at a time",
  "libraries/typed/100000-items/64-in-flight":
    "`defineStateMachine`, 100,000 items: write 256 B, 64 at a time",
  "libraries/typed/100000-items/1000-in-flight":
    "`defineStateMachine`, 100,000 items: write 256 B, 1,000 at a time",
  "libraries/typed/1000000-items/64-in-flight":
    "`defineStateMachine`, 1,000,000 items: write 256 B, 64 at a time",
  "libraries/hand-written/100000-items/one-at-a-time":
    "Hand-written `StateMachine`, 100,000 items: write 256 B, one at a time",
  "libraries/hand-written/100000-items/64-in-flight":
    "Hand-written `StateMachine`, 100,000 items: write 256 B, 64 at a time",
  "libraries/hand-written/100000-items/1000-in-flight":
    "Hand-written `StateMachine`, 100,000 items: write 256 B, 1,000 at a time",
  "busy/follower-writes-auto": "Write 4 KiB, 200 per second, from busy followers",
  "busy/application-embedded-write": "Write 4 KiB in a busy application",
  "busy/application-worker-write": "Write 4 KiB in a busy application, node on a worker thread",
  "busy/application-embedded-read": "Linearizable read in a busy application",
  "busy/application-worker-read":
    "Linearizable read in a busy application, node on a worker thread",
  "busy/application-embedded-cpu": "CPU time per call in a busy application",
  "busy/application-worker-cpu": "CPU time per call in a busy application, node on a worker thread",
  "cluster/node/get-1000-in-flight-vs-etcd": "Linearizable read, 1,000 at a time",
  "cluster/embedded/transfer-one-at-a-time-vs-redis": "Transaction on two rows, one at a time",
  "cluster/embedded/transfer-one-at-a-time-vs-postgres": "Transaction on two rows, one at a time",
  "cluster/embedded/transfer-64-in-flight-vs-redis": "Transaction on two rows, 64 at a time",
  "cluster/embedded/transfer-64-in-flight-vs-postgres": "Transaction on two rows, 64 at a time",
  "tables/insert-with-3-indexes": "Insert a row with three indexes, 1,000 at a time",
  "tables/page-of-20": "Read 20 rows by an index, 64 at a time",
  "embedded/memory/row": "Read a row in a single node's own process",
  "embedded/memory/page": "Read 20 rows in a single node's own process",
  "jobs/throughput-vs-bullmq": "Run empty jobs",
  "jobs/throughput-vs-graphile-worker": "Run empty jobs",
  "jobs/latency-vs-bullmq": "Start a job",
  "jobs/latency-vs-graphile-worker": "Start a job",
  "failover/rolling": "Outage in a rolling restart",
  "failover/sigkill": "Outage when the leader's process is killed",
  "failover/partitioned": "Outage when the leader is partitioned",
  "busy/failover-under-a-burst": "Finish 3,000 commands after the leader is killed",
  "transport/quic-bulk": "One QUIC stream on loopback",
  "transport/quic-bulk-mtu-1500": "One QUIC stream with an MTU of 1,500",
  "quiet/idle-memory": "Memory of an idle node, on a new cluster",
  "quiet/settled/idle-memory": "Memory of an idle node, on a settled cluster",
  "quiet/idle-cpu": "CPU use of an idle node, on a new cluster",
  "quiet/settled/idle-cpu": "CPU use of an idle node, on a settled cluster",
};

/** The rows of {@link pageRows} that the README repeats. */
export const readmeRows: readonly string[] = [
  "cluster/node/put-256B-64-in-flight-vs-etcd",
  "cluster/node/put-256B-one-at-a-time-vs-etcd",
  "cluster/embedded/transfer-64-in-flight-vs-postgres",
  "cluster/embedded/transfer-64-in-flight-vs-redis",
  "failover/sigkill",
  "quiet/settled/idle-memory",
];
