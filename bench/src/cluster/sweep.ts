import type { Row } from "../row.js";
import { withContenders } from "./contenders.js";
import type { Load } from "./load.js";
import { readSettings, type Settings } from "./settings.js";
import {
  createRows,
  createSmallPuts,
  defaultContenders,
  runRounds,
  takeSamples,
} from "./workload.js";

/** In descending order, so that the compiler is warm when few calls are in flight. */
const concurrencies = [1_000, 256, 64, 8, 1];
const valueSizes = [64, 1_024, 8_192, 65_536];
/** Shorter than in the other cluster benchmarks, to finish within four minutes. */
const defaultRoundMs = 750;

/** Measures the throughput and latency of puts against concurrency and against value size. */
export async function benchClusterSweep(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress, defaultRoundMs);
  // Few keys, so that large values measure writes and not the size of the store.
  const bySize = valueSizes.map((valueBytes) => ({
    ...createSmallPuts(32),
    valueBytes,
    keys: 100,
  }));
  return [
    ...(await sweep("concurrency", concurrencies.map(createSmallPuts), settings)),
    ...(await sweep("value-size", bySize, settings)),
  ];
}

async function sweep(axis: string, loads: readonly Load[], settings: Settings): Promise<Row[]> {
  const getName = ({ valueBytes, inFlight }: Load): string =>
    `by-${axis}/put-${valueBytes}B-${inFlight}-in-flight`;
  const selected = loads.filter((load) => settings.isRowSelected(getName(load)));
  const [first] = selected;
  if (first === undefined) return [];
  const names = settings.select(defaultContenders);
  return withContenders(names, { etcd: settings.etcd }, async (contenders) => {
    // New processes need more warm-up than each load gets.
    await runRounds(first, names, contenders, { ...settings, rounds: 0 });
    const rows: Row[] = [];
    for (const load of selected) {
      const results = await runRounds(load, names, contenders, settings);
      for (const figure of ["perSecond", "p50Ms", "p99Ms"] as const) {
        const workload = { name: `${getName(load)}/${figure}`, load, figure };
        rows.push(...createRows(workload, takeSamples(workload, results, settings), settings));
      }
    }
    return rows;
  });
}
