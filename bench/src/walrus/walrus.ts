import { openWalrus, type Walrus } from "@octopii/walrus";
import { readSettings, repeat } from "../cluster/settings.js";
import { buildRustPeer, type StartRustPeer } from "../peers/rust-peer.js";
import { createRow, type Row } from "../row.js";
import { withDirectory } from "../store/cluster.js";

/** One writer appends `entries` of 256 bytes, `batch` at a time. Each call waits for the disk. */
interface Workload {
  readonly name: string;
  readonly batch: number;
  readonly entries: number;
}

const workloads: readonly Workload[] = [
  { name: "walrus/append-one-at-a-time", batch: 1, entries: 3_000 },
  { name: "walrus/append-batches-of-1000", batch: 1_000, entries: 200_000 },
];

/** Compares the log with Walrus in Rust. */
export async function benchWalrus(progress: (line: string) => void): Promise<Row[]> {
  const startRust = buildRustPeer("walrus", progress);
  const rows: Row[] = [];
  for (const workload of workloads) {
    const { name } = workload;
    progress(name);
    const rounds = await repeat(readSettings(), async () => ({
      ours: await measureOurs(workload),
      theirs: startRust && (await measureRust(startRust, workload)),
    }));
    const samples = rounds.map(({ ours }) => ours);
    const peer = { name: "Walrus in Rust", samples: rounds.flatMap(({ theirs }) => theirs ?? []) };
    rows.push(createRow({ name, unit: "1/s", better: "more", samples, peer }));
  }
  return rows;
}

function measureOurs({ batch, entries }: Workload): Promise<number> {
  const payload = new Uint8Array(256).fill(2);
  const append = Array.from({ length: batch }, () => payload);
  const write = (log: Walrus): Promise<unknown> =>
    batch === 1 ? log.append("a", payload) : log.appendBatch([{ topic: "a", append }]);
  return withDirectory(async (directory) => {
    const log = await openWalrus({ directory });
    try {
      const startedAt = performance.now();
      for (let count = 0; count < entries; count += batch) await write(log);
      return (1_000 * entries) / (performance.now() - startedAt);
    } finally {
      await log.close();
    }
  });
}

/** Walrus in Rust never closes a file, so each round gets a new process. */
function measureRust(start: StartRustPeer, { batch, entries }: Workload): Promise<number> {
  return withDirectory(async (directory) => {
    const peer = start(directory, "always");
    try {
      return await peer.round(`1 ${batch} ${entries}`);
    } finally {
      await peer.close();
    }
  });
}
