import type { Row } from "./row.js";

interface Benchmark {
  readonly summary: string;
  /** How much longer than the others it may run before it is stopped. */
  readonly extraMinutes?: number;
  /** Imports only its own code. Returns no rows if it was skipped, and prints the reason. */
  run(progress: (line: string) => void): Promise<Row[]>;
}

/** The exit code of a benchmark's process if it worked, but missed a goal or lacked a peer. */
export const missedExitCode = 3;

export const benchmarks: Readonly<Record<string, Benchmark>> = {
  cluster: {
    summary: "puts, gets and transactions, against etcd, Redis and PostgreSQL",
    run: async (progress) => (await import("./cluster/speed.js")).benchCluster(progress),
  },
  calls: {
    summary: "typed calls on the leader, a follower and a client, against hashicorp/raft",
    run: async (progress) => (await import("./calls/calls.js")).benchCalls(progress),
  },
  libraries: {
    summary: "typed and hand-written state machines, against hashicorp/raft and dragonboat",
    run: async (progress) => (await import("./libraries/libraries.js")).benchLibraries(progress),
  },
  typed: {
    summary: "a million typed rows in snapshots and restarts, their heap, scans and live queries",
    run: async (progress) => (await import("./typed/typed.js")).benchTyped(progress),
  },
  files: {
    summary: "replicated files, large and small, against the object store of NATS",
    run: async (progress) => (await import("./files/files.js")).benchFiles(progress),
  },
  quiet: {
    summary: "20 puts a second, and an idle node, new and settled, against etcd",
    run: async (progress) => (await import("./cluster/quiet.js")).benchQuiet(progress),
  },
  failover: {
    summary: "the outage when a member stops or fails, against etcd",
    run: async (progress) => (await import("./failover/failover.js")).benchFailover(progress),
  },
  tables: {
    summary: "pages and inserts against PostgreSQL, and the size of a row",
    run: async (progress) => (await import("./tables/tables.js")).benchTables(progress),
  },
  jobs: {
    summary: "throughput and latency, against BullMQ and Graphile Worker",
    run: async (progress) => (await import("./jobs/jobs.js")).benchJobs(progress),
  },
  embedded: {
    summary: "reads in the node's own process, against SQLite",
    run: async (progress) => (await import("./embedded/embedded.js")).benchEmbedded(progress),
  },
  store: {
    summary: "the longest block of the event loop in a snapshot and a restore",
    run: async (progress) => (await import("./store/blocking.js")).benchStoreBlocking(progress),
  },
  large: {
    summary: "a new node's log replay, against rsync, and the peaks of memory and disk",
    run: async (progress) => (await import("./load/large.js")).benchLarge(progress),
  },
  backup: {
    summary: "the cost of a continuous backup, and restoring a day of writes",
    run: async (progress) => (await import("./load/backup.js")).benchBackup(progress),
  },
  busy: {
    summary: "a busy application against etcd, a failover under a burst, overload and firewalls",
    // The TCP outages take 4.5 minutes if the last writes of each time out.
    extraMinutes: 5,
    run: async (progress) => (await import("./load/busy.js")).benchBusy(progress),
  },
  raft: {
    summary: "proposals in memory, against openraft",
    run: async (progress) => (await import("./raft/raft.js")).benchRaft(progress),
  },
  walrus: {
    summary: "durable appends and reads, against Walrus in Rust",
    run: async (progress) => (await import("./walrus/walrus.js")).benchWalrus(progress),
  },
  rpc: {
    summary: "calls and a stream, against grpc-js",
    run: async (progress) => (await import("./rpc/rpc.js")).benchRpc(progress),
  },
  "shipping-lane": {
    summary: "a large file and many small ones, against rsync",
    run: async (progress) =>
      (await import("./shipping-lane/shipping-lane.js")).benchShippingLane(progress),
  },
  transport: {
    summary: "QUIC and TCP, against node:tls",
    run: async (progress) => (await import("./transport/transport.js")).benchTransport(progress),
  },
};
