/** For each API, the work that its rows measure, by the name of the row. */
type Table = Record<string, Record<string, string>>;

/** The tables of docs/benchmarks.md, by their headings. Octopii has default options in all. */
const tables: Record<string, Table> = {
  "The framework": {
    "Typed machine": {
      "calls/client/put": "write one of 100,000 rows from a client, 64 at a time",
      "calls/follower/put": "write on a follower, 64 at a time",
      "calls/follower/put-one-at-a-time": "write on a follower, one at a time",
      "calls/client/get": "read a row from a client, 64 at a time",
      "cluster/typed/put-map-of-100-vs-etcd": "write one of 100 rows from a client, 64 at a time",
      "libraries/typed/100000-items/one-at-a-time": "write on the leader, one at a time",
      "libraries/typed/100000-items/64-in-flight": "write on the leader, 64 at a time",
      "typed/scan/command-reads-nested": "scan 100,000 nested rows in a command",
      "typed/scan/query-sums-field": "scan 100,000 flat rows in a query",
      "typed/heap-per-row": "heap for each of a million small rows",
    },
    "Hand-written machine": {
      "libraries/hand-written/100000-items/1000-in-flight": "write on the leader, 1,000 at a time",
    },
    Files: {
      "files/client/large-put": "put 128 MiB from a client",
      "files/client/large-read": "read 128 MiB from a client",
      "files/client/small-puts": "put 4 KiB from a client, 32 at a time",
      "files/client/256KiB-puts": "put 256 KiB from a client, 32 at a time",
      "files/client/256KiB-reads": "read 256 KiB from a client, 32 at a time",
      "files/client/300-downloads": "read 1 MiB from a client, 300 at once",
      "files/client/distant-read": "read 32 MiB with a round trip of 50 ms",
    },
  },
  "The parts alone": {
    "`walrus`": {
      "walrus/append-one-at-a-time": "append one entry at a time",
      "walrus/append-batches-of-1000": "append in batches of 1,000",
    },
    "`rpc`": { "rpc/unary-64B-64-in-flight": "echo 64 B, 64 at a time" },
    "`shipping-lane`": {
      "shipping-lane/large-file": "send a file of 256 MiB",
      "shipping-lane/small-files": "send 3,000 files of 4 KiB",
    },
    "`raft`": { "raft/proposals-256-in-flight": "commit 256 at a time" },
    "`transport-tcp`": { "transport/tcp-bulk": "one stream on loopback" },
    "`transport-quic`": { "transport/quic-bulk-mtu-1500": "one stream with an MTU of 1,500" },
  },
  "The store": {
    "`kv`": {
      "cluster/node/put-256B-one-at-a-time-vs-etcd": "write one at a time",
      "cluster/node/put-256B-64-in-flight-vs-etcd": "write 64 at a time",
      "failover/rolling": "outage in a rolling restart",
      "failover/sigkill": "outage when the leader is killed",
      "failover/partitioned": "outage when the leader is partitioned",
      "quiet/settled/idle-memory": "memory of an idle node",
    },
    Tables: {
      "cluster/embedded/transfer-64-in-flight-vs-redis": "two-row transactions, 64 at a time",
      "cluster/embedded/transfer-64-in-flight-vs-postgres": "two-row transactions, 64 at a time",
      "tables/page-of-20": "read 20 rows by an index",
    },
    Jobs: {
      "jobs/throughput-vs-bullmq": "empty handlers",
      "jobs/throughput-vs-graphile-worker": "empty handlers",
    },
    "Busy application": {
      "busy/application-embedded-write": "write 4 KiB",
      "busy/application-worker-write": "the same, with the node on a worker thread",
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
  "calls/follower/put",
  "calls/follower/put-one-at-a-time",
  "libraries/typed/100000-items/one-at-a-time",
  "libraries/hand-written/100000-items/1000-in-flight",
  "files/client/large-put",
  "files/client/256KiB-puts",
  "walrus/append-one-at-a-time",
  "rpc/unary-64B-64-in-flight",
  "cluster/typed/put-map-of-100-vs-etcd",
];

/** The rows that the README repeats. A test compares their share of losses with the page's. */
export const readmeRows: readonly PageRow[] = pageRows
  .filter(({ name }) => readmeNames.includes(name))
  .map((row) => ({ ...row, heading: "Measured comparisons" }));
