/** `pnpm bench`: builds the packages and runs the benchmarks in bench/. */
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { buildJavaScript } from "../build/build-javascript.js";
import { parseCommandLine } from "../shared/command-line.js";
import { repositoryRoot } from "../shared/root.js";

const { values, positionals } = parseCommandLine(
  `Usage: pnpm bench [NAME...] [--json FILE]

Benchmarks Octopii and its reference implementations in one run. Use an otherwise idle machine.

Benchmarks (default: all):
  quiet               20 puts a second and idle CPU time, against etcd (7 minutes)
  failover            time without a successful write when the leader stops or fails, against etcd
  raft                proposals per second and heap size of three in-memory replicas
  transport           QUIC and TCP: bulk, echo, one stream per call, memory of 10,000 streams
  rpc                 unary calls and a server stream between two processes, against grpc-js
  shipping-lane       a 1 GiB file over TCP and QUIC, compared with rsync over SSH
    shipping-lane-small-files   only a directory of 3,000 small files
  busy                nodes beside a busy application, overload, and firewalls (31 minutes)
  large               memory, disk and catch-up with 1 GB under updates (25 minutes); needs 16 GB of disk
  backup              writes with and without a continuous backup, restores and a revert (7 minutes)
  wan                 snapshots and the shipping lane at 80 ms, against plain TCP; needs root and cc
  store               the store; needs 12 GB in this checkout or in $OCTOPII_BENCH_DIRECTORY
    store-large       heap and restart time with 2 GiB in LMDB
    store-speed       single-row commands with each engine, against core's key-value machine
    store-blocking    the longest event-loop block in a snapshot, a scan and a restore
  embedded            reads from a node in the same process, against SQLite; needs Node.js 22.13
  tables              indexes, counts, live queries and bytes per row, against PostgreSQL and etcd
  jobs                jobs against BullMQ and Graphile Worker, and a topic against a Redis stream
  etcd                puts, ranges and a leader kill through the etcd API, against etcd (7 minutes)
  cluster             node processes and a client process, against etcd; needs Linux and Go
  databases           a put and a transfer, against Redis and PostgreSQL (5 minutes)
  walrus              the WAL; needs 11 GB in this checkout or in $OCTOPII_BENCH_DIRECTORY
    walrus-speed      appends and reads, compared with bare loops and fio
    walrus-opening    opening, scanning and verifying a long log, and the memory of its index

Options:
  --json FILE   also write all results and samples to FILE, for "pnpm bench:page"

The last line counts the goals that were met and missed. The exit code is 0 if all goals were met,
1 if a goal was missed or a reference implementation is unavailable, and 2 for invalid arguments.`,
  { json: { type: "string" } },
  true,
);

await buildJavaScript();
const json = typeof values.json === "string" ? ["--json", resolve(values.json)] : [];
// A separate process gives the benchmarks a clean heap and access to `gc()`.
const { status } = spawnSync(
  process.execPath,
  ["--expose-gc", "--import", "tsx", "src/main.ts", ...positionals, ...json],
  {
    cwd: resolve(repositoryRoot, "bench"),
    stdio: "inherit",
  },
);
process.exitCode = status ?? 1;
