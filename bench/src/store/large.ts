import { join } from "node:path";
import type { NodeOptions } from "@octopii/core";
import { createRow, type Row } from "../row.js";
import { planCluster, readSize, withDirectory } from "./cluster.js";
import { fill, scan, startRowsNode, toKey } from "./rows-store.js";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);
const valueBytes = 1_024;
const mebibyte = 2 ** 20;

/** Measures the JavaScript heap and the restart time of a node with a large LMDB database. */
export function benchStoreLarge(progress: (line: string) => void): Promise<Row[]> {
  const count = (readSize("OCTOPII_BENCH_STORE_MIB", 2_048) * mebibyte) / valueBytes;
  return withDirectory(async (directory) => {
    const [large] = (await planCluster(join(directory, "large"), 1)) as [NodeOptions];
    const [empty] = (await planCluster(join(directory, "empty"), 1)) as [NodeOptions];
    progress(`store-large: loading ${count} rows of ${valueBytes} bytes`);
    const heapBytes = await measurePeakHeap(async () => {
      const node = await startRowsNode(large, "lmdb");
      try {
        await fill(node, count, valueBytes);
        await scan(node, count);
      } finally {
        await node.close();
      }
    });
    // The first start creates the files, so it is not a restart.
    await measureStart(empty, null);
    const samples = { large: [] as number[], empty: [] as number[] };
    for (let round = 0; round < rounds; round++) {
      samples.large.push(await measureStart(large, count - 1));
      samples.empty.push(await measureStart(empty, null));
    }
    return [
      createRow({
        name: "store/lmdb-peak-heap",
        unit: "MiB",
        better: "less",
        samples: [heapBytes / mebibyte],
        goal: 256,
      }),
      createRow({
        name: "store/lmdb-restart",
        unit: "ms",
        better: "less",
        samples: samples.large,
        peer: { name: "an empty store", samples: samples.empty },
        goalRatio: 2,
      }),
    ];
  });
}

/** Returns the highest heap usage during `run`, including garbage. */
async function measurePeakHeap(run: () => Promise<void>): Promise<number> {
  globalThis.gc?.();
  let peak = 0;
  const timer = setInterval(() => {
    peak = Math.max(peak, process.memoryUsage().heapUsed);
  }, 20);
  await run().finally(() => clearInterval(timer));
  return peak;
}

/** Returns the time from starting a node until it has served a linearizable read. */
async function measureStart(options: NodeOptions, lastRow: number | null): Promise<number> {
  const startedAt = performance.now();
  // With the default tick, the election timeout would hide the time to load the data.
  const node = await startRowsNode({ ...options, tickMs: 5 }, "lmdb");
  try {
    const isFound = await node.queries.has(toKey(lastRow ?? 0), { timeoutMs: 120_000 });
    if (lastRow !== null && !isFound) throw new Error("The last row is missing after a restart.");
    return performance.now() - startedAt;
  } finally {
    await node.close();
  }
}
