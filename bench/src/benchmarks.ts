import type { Row } from "./row.ts";

interface Benchmark {
  readonly summary: string;
  /** How much longer than the others it may run before it is stopped. */
  readonly extraMinutes?: number;
  /** Whether its processes call `gc()`. The others run without any V8 flag. */
  readonly needsGc?: true;
  /** Imports only its own code. Returns no rows if it was skipped, and prints the reason. */
  run(): Promise<Row[]>;
}

/** The exit code of a benchmark's process if it worked, but missed a goal or lacked a peer. */
export const missedExitCode = 3;

export const benchmarks: Readonly<Record<string, Benchmark>> = {
  cluster: {
    summary: "puts, gets and transactions, against etcd, Redis and PostgreSQL",
    run: async () => (await import("./cluster/speed.ts")).benchCluster(),
  },
  calls: {
    summary: "typed calls on the leader, a follower and a client, against hashicorp/raft",
    run: async () => (await import("./calls/calls.ts")).benchCalls(),
  },
  libraries: {
    summary: "typed and hand-written state machines, against hashicorp/raft and dragonboat",
    run: async () => (await import("./libraries/libraries.ts")).benchLibraries(),
  },
  typed: {
    summary: "a million typed rows in snapshots and restarts, their heap, scans and live queries",
    needsGc: true,
    run: async () => (await import("./typed/typed.ts")).benchTyped(),
  },
  files: {
    summary: "replicated files, large and small, against NATS and express.static",
    run: async () => (await import("./files/files.ts")).benchFiles(),
  },
  quiet: {
    summary: "20 puts a second, and an idle node, new and settled, against etcd",
    run: async () => (await import("./cluster/quiet.ts")).benchQuiet(),
  },
  failover: {
    summary: "the outage when a member stops or fails, against etcd",
    run: async () => (await import("./failover/failover.ts")).benchFailover(),
  },
  tables: {
    summary: "pages and inserts against PostgreSQL, and the size of a row",
    needsGc: true,
    run: async () => (await import("./tables/tables.ts")).benchTables(),
  },
  jobs: {
    summary: "throughput and latency, against BullMQ and Graphile Worker",
    run: async () => (await import("./jobs/jobs.ts")).benchJobs(),
  },
  embedded: {
    summary: "reads in the node's own process, against SQLite",
    run: async () => (await import("./embedded/embedded.ts")).benchEmbedded(),
  },
  store: {
    summary: "the longest block of the event loop in a snapshot and a restore",
    needsGc: true,
    run: async () => (await import("./store/blocking.ts")).benchStoreBlocking(),
  },
  bulk: {
    summary: "imports, exports, index builds, migrations and calls with many rows",
    run: async () => (await import("./bulk/bulk.ts")).benchBulk(),
  },
  large: {
    summary: "a new node's log replay, against rsync, and the peaks of memory and disk",
    run: async () => (await import("./load/large.ts")).benchLarge(),
  },
  backup: {
    summary: "the cost of a continuous backup, and restoring a day of writes",
    run: async () => (await import("./load/backup.ts")).benchBackup(),
  },
  busy: {
    summary: "a busy application against etcd, a failover under a burst, overload and firewalls",
    // The TCP outages take 4.5 minutes if the last writes of each time out.
    extraMinutes: 5,
    run: async () => (await import("./load/busy.ts")).benchBusy(),
  },
  raft: {
    summary: "proposals in memory, against openraft",
    run: async () => (await import("./raft/raft.ts")).benchRaft(),
  },
  walrus: {
    summary: "durable appends and reads, against Walrus in Rust",
    run: async () => (await import("./walrus/walrus.ts")).benchWalrus(),
  },
  rpc: {
    summary: "calls and a stream, against grpc-js",
    run: async () => (await import("./rpc/rpc.ts")).benchRpc(),
  },
  "shipping-lane": {
    summary: "a large file and many small ones, against rsync",
    run: async () => (await import("./shipping-lane/shipping-lane.ts")).benchShippingLane(),
  },
  transport: {
    summary: "QUIC and TCP, against node:tls",
    run: async () => (await import("./transport/transport.ts")).benchTransport(),
  },
};
