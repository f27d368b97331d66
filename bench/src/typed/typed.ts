import { isSelected } from "../cluster/settings.ts";
import type { Row } from "../row.ts";
import { readSize, withDirectory } from "../store/cluster.ts";
import { measureLiveQueries } from "./live-queries.ts";
import { measureOperations } from "./operations.ts";
import { measureScans } from "./scans.ts";

/** Measures a state machine of `defineStateMachine()` with a large state. */
export async function benchTyped(): Promise<Row[]> {
  const count = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
  const rows: Row[] = [];
  if (isSelected("operations")) {
    console.error(`typed: operations with ${count} rows`);
    rows.push(...(await withDirectory((path) => measureOperations(path, count))));
  }
  if (isSelected("scans")) {
    const scanned = Math.ceil(count / 10);
    console.error(`typed: scans of ${scanned} rows`);
    rows.push(...(await withDirectory((path) => measureScans(path, scanned))));
  }
  if (isSelected("live")) {
    console.error("typed: live queries");
    rows.push(...(await withDirectory(measureLiveQueries)));
  }
  return rows;
}
