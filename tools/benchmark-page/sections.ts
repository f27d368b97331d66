/** A part of bench/RESULTS.md. It is omitted if none of its benchmarks has results. */
export interface Section {
  readonly title: string;
  /** Matches the names that `pnpm bench` accepts. */
  readonly benchmarks: RegExp;
  /** What is measured. It must not contain results. */
  readonly method: string;
}

export const sections: readonly Section[] = [
  {
    title: "Quiet cluster",
    benchmarks: /^quiet$/,
    method: `Each round starts three new node processes and one client process, with mutual TLS and
fsync. A cold cluster is new, and a warm one has had 5,000 puts of 256 bytes. The floor is a Node.js
program that only copies, fsyncs and acknowledges bytes.`,
  },
  {
    title: "Cluster sweep",
    benchmarks: /^cluster-sweep$/,
    method: `Three node processes and one client process write to the key-value store of
\`@octopii/coordination\`, or to etcd through its Go client. Both systems use mutual TLS and fsync
before they acknowledge a put. Each caller waits for its previous put, so latency includes queueing.`,
  },
  {
    title: "Cluster",
    benchmarks: /^cluster-(?!sweep$|databases$)/,
    method: `Three node processes and one client process, with mutual TLS and fsync. Gets are
linearizable.`,
  },
  {
    title: "Redis and PostgreSQL",
    benchmarks: /^cluster-databases$/,
    method: `Each system has three servers and a Node.js client, and acknowledges a write when two
have fsynced it. **Redis and PostgreSQL run without TLS or automatic failover**; Octopii has both.
Redis has \`appendfsync always\` and one \`WAITAOF\` at a time. PostgreSQL has \`ANY 1\` of two standbys
and 64 connections. A transfer reads and writes two rows in one transaction.`,
  },
  {
    title: "Failover",
    benchmarks: /^failover$/,
    method: `One client writes one key at a time while the leader is stopped (SIGTERM), killed
(SIGKILL), frozen (SIGSTOP) or partitioned, or while each member restarts in turn. An outage is the
longest time between two successful writes. Both systems have an election timeout of 1 s. The
members prefer QUIC by default. Calls that failed or had an unknown outcome are listed if there
were any.`,
  },
  {
    title: "etcd API",
    benchmarks: /^etcd$/,
    method: `etcd's \`benchmark\` tool drives three nodes of \`octopii node --etcd\` or of etcd, with
mutual TLS and fsync. Its 1,000 clients share 100 connections to each node. The warm-up writes
100,000 keys. By default, a round overwrites 25,000 of them or makes 50,000 linearizable reads of
one key.
Each round opens new connections, so its time and its p99 latency include TLS handshakes.
Outages are measured as in [Failover](#failover), with etcd's Go client for both systems.
Event-loop blocks are those of a single node.`,
  },
  {
    title: "RPC",
    benchmarks: /^rpc$/,
    method: `Echo calls and a server stream between two processes, with mutual TLS and raw bytes as
messages. gRPC runs without protobuf.`,
  },
  {
    title: "Store",
    benchmarks: /^store-/,
    method: `Commands write one row of 64 bytes, with 256 in flight and three nodes in one process.
By default, event loop blocks are measured with 1,000,000 rows, and the heap and the restart with
2 GiB in LMDB.`,
  },
  {
    title: "Reads in the same process",
    benchmarks: /^embedded$/,
    method: `A single node and SQLite hold the same 100,000 rows of nine fields and one index, in the
process that reads them. Each read waits for the previous one. SQLite is \`node:sqlite\` with
prepared statements and a cache that holds all rows. A page has 20 rows, and a scan adds up a field of
10,000. Both are stale reads. The causal read is in a session that the node has caught up with.`,
  },
  {
    title: "Tables",
    benchmarks: /^tables$/,
    method: `Three node processes and one client process, with the memory engine, TCP, mutual TLS
and fsync. The table starts with 1,000,000 rows by default, and has one unique and two other
indexes. Reads are linearizable. PostgreSQL has the same rows and indexes, \`ANY 1\` of two standbys,
64 connections, prepared statements and 1 GB of shared buffers, and **runs without TLS**. Each live
query is a different page of 20 rows.

For the index build, one node restarts with a fourth index and becomes the leader. The table then
also has the inserted rows. A block is the longest on any node. A size per row is the growth of a
single node with 250,000 rows, after a garbage collection. LMDB's RSS includes the mapped pages of
its file, which the system can reclaim. Its disk space excludes the Raft log and
snapshots.`,
  },
  {
    title: "Jobs and topics",
    benchmarks: /^jobs$/,
    method: `Each system has three servers, a producer and one worker process with a concurrency of
100. Jobs are empty. For throughput, each producer enqueues batches of 1,000, four at a time, while
the worker runs, and the time ends when the servers have recorded the last completion. All three
run a job at least once, but their other guarantees differ:

- **Octopii** has TCP and otherwise default options, with mutual TLS and automatic failover. Each enqueue, claim and
  completion is fsynced on two nodes before it is acknowledged. Finished jobs are kept. A crashed
  worker's jobs run again after 5 s.
- **BullMQ** has \`addBulk\` and \`removeOnComplete\`, on Redis with \`appendfsync always\` and two
  replicas. **It does not wait for a replica**, so a failover can lose acknowledged jobs. A crashed
  worker's jobs run again after their lock of 30 s has expired.
- **Graphile Worker** has \`addJobs\` and the batching of its performance guide: a local queue of
  500 jobs, and batched completions. PostgreSQL commits when the primary and one of two standbys
  have fsynced. Finished jobs are deleted. A crashed worker's jobs, including its local queue,
  stay locked for 4 hours.

**Redis and PostgreSQL run without TLS or automatic failover.** A latency is measured after 20 ms
of idleness, and the command that it is compared with writes one row. Claims are compared with
those of a second cluster, whose queue has only the round's jobs, 10,000 by default. A blocked
group has a delayed job and one behind it. Appends to a topic are compared with \`XADD\` and one
\`WAITAOF\` at a time, so both are fsynced on two servers.`,
  },
  {
    title: "Busy processes",
    benchmarks: /^busy$/,
    method: `Three node processes and one client process. A busy node blocks for 500 ms in each turn
of its event loop, or for 50 ms during the snapshot. The overload is three times the commands that
the leader can run, and a job computes for 400 ms. After a firewall has changed, the figure is the
time until a write succeeds.`,
  },
  {
    title: "Large data",
    benchmarks: /^large$/,
    method: `Three node processes hold rows of 1,000 bytes, 1,000,000 by default, and 1,000 random
rows are updated each second. The peaks cover loading, snapshots, a backup, a restart, and the
catch-up of a new and a lagging node. A catch-up lasts from the start of the process until it serves
a linearizable read, whereas rsync only copies the snapshot.`,
  },
  {
    title: "Continuous backup",
    benchmarks: /^backup$/,
    method: `A client keeps 256 writes of 1,000 bytes in flight to three nodes on TCP, which back up to
a directory on the same disk. The restore replays 1,000,000 such rows in memory, and fills one data
directory with them.`,
  },
  {
    title: "Long links",
    benchmarks: /^wan$/,
    method: `200 MiB cross a link with a round trip of 80 ms and no loss. On the slow link, of
10 Mbit/s, a client writes while a snapshot travels.`,
  },
  {
    title: "Write-ahead log",
    benchmarks: /^walrus-/,
    method: `Entries have 256 bytes unless the row states a size. A synced append is durable when it
returns. The plain loops and fio use the same file system, without framing or checksums. Walrus in
Rust always syncs a batch, so its unsynced figure is for single appends by two threads.`,
  },
  {
    title: "Raft",
    benchmarks: /^raft-/,
    method: "Three replicas in one process, with in-memory storage and network and empty commands.",
  },
  {
    title: "File transfer",
    benchmarks: /^shipping-lane$/,
    method: `\`@octopii/shipping-lane\` sends a file, of 1 GiB by default, between two processes until
it is durable. The time of rsync excludes the SSH login.`,
  },
  {
    title: "Transports",
    benchmarks: /^transport$/,
    method: "Both endpoints run in one process, with mutual TLS.",
  },
];
