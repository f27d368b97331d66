import { openWalrus, type Walrus } from "@octopii/walrus";
import { alternate } from "../cluster/take-turns.ts";
import { time } from "../load/timing.ts";
import { buildRustPeer, type StartRustPeer } from "../peers/rust-peer.ts";
import type { Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";

/** One writer appends `entries` of 256 bytes, `batch` at a time. Each call waits for the disk. */
interface Workload {
  readonly name: string;
  readonly batch: number;
  readonly entries: number;
  readonly blocking?: true;
  /** If set, the figure is the rate at which one reader then gets {@link readCount} entries. */
  readonly read?: keyof typeof readers;
}

/** Leaves out the last block of Walrus in Rust, where `read_next` would fsync for each entry. */
const readCount = 190 * 1_024;

const idleTopics = 9_000;

const readers = {
  async batches(log: Walrus): Promise<void> {
    const limits = { maxEntries: 1_024, maxBytes: 1_048_576 };
    for (let next = 1; next <= readCount;) next += (await log.read("a", next, limits)).length;
  },
  async entries(log: Walrus): Promise<void> {
    for await (const { index } of log.tail("a", 1)) if (index === readCount) return;
  },
};

const workloads: readonly Workload[] = [
  { name: "walrus/append-one-at-a-time", batch: 1, entries: 3_000 },
  { name: "walrus/append-one-at-a-time-blocking", batch: 1, entries: 3_000, blocking: true },
  { name: "walrus/append-batches-of-1000", batch: 1_000, entries: 200_000 },
  { name: "walrus/read-in-batches", batch: 1_000, entries: 200_000, read: "batches" },
  { name: "walrus/read-one-at-a-time", batch: 1_000, entries: 200_000, read: "entries" },
];

/** Compares the log with Walrus in Rust. */
export async function benchWalrus(): Promise<Row[]> {
  const startRust = buildRustPeer("walrus");
  const rows: Row[] = [];
  for (const workload of workloads) {
    const figure = { name: workload.name, unit: "1/s", better: "more" } as const;
    const measure = startRust && (() => measureRust(startRust, workload));
    rows.push(
      await alternate(figure, () => measureOurs(workload), { name: "Walrus in Rust", measure }),
    );
  }

  rows.push(await benchIdleReaders());
  return rows;
}

/** Compares an append beside waiting readers of other topics with one in a log without readers. */
function benchIdleReaders(): Promise<Row> {
  const name = `walrus/append-beside-${idleTopics}-idle-readers`;
  return alternate(
    { name, unit: "µs", better: "less", goalRatio: 1.5 },
    () => measureAppendMicros(idleTopics),
    { name: "no readers", measure: () => measureAppendMicros(0) },
  );
}

/** The log does not fsync, because the wait for the disk would hide the cost of the readers. */
function measureAppendMicros(readerCount: number): Promise<number> {
  const payload = new Uint8Array(256).fill(2);
  const appends = 5_000;
  return withDirectory(async (directory) => {
    const log = await openWalrus({ directory, sync: "never" });
    try {
      const topics = Array.from({ length: idleTopics }, (_, at) => `user-${at}`);
      await Promise.all(topics.map((topic) => log.append(topic, payload)));
      for (const topic of topics.slice(0, readerCount)) void log.tail(topic, 2).next();
      await log.sync();
      const ms = await time(async () => {
        for (let count = 0; count < appends; count++) await log.append("a", payload);
      });
      return (1_000 * ms) / appends;
    } finally {
      await log.close();
    }
  });
}

function measureOurs({ batch, entries, blocking, read }: Workload): Promise<number> {
  const payload = new Uint8Array(256).fill(2);
  const append = Array.from({ length: batch }, () => payload);
  const write = (log: Walrus): Promise<unknown> =>
    batch === 1 ? log.append("a", payload) : log.appendBatch([{ topic: "a", append }]);
  return withDirectory(async (directory) => {
    const log = await openWalrus({ directory, blocking });
    try {
      const writeMs = await time(async () => {
        for (let count = 0; count < entries; count += batch) await write(log);
      });
      if (read === undefined) return (1_000 * entries) / writeMs;
      return (1_000 * readCount) / (await time(() => readers[read](log)));
    } finally {
      await log.close();
    }
  });
}

/** Walrus in Rust never closes a file, so each round gets a new process. */
function measureRust(start: StartRustPeer, { batch, entries, read }: Workload): Promise<number> {
  return withDirectory(async (directory) => {
    const peer = start(directory, "always");
    try {
      const written = await peer.ask(`1 ${batch} ${entries}`);
      return (read === undefined ? written : await peer.ask(`read ${read} ${readCount}`)).perSecond;
    } finally {
      await peer.close();
    }
  });
}
