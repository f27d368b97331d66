import { setTimeout as sleep } from "node:timers/promises";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { type LoadCluster, withLoadCluster } from "./load-cluster.ts";
import { time, waitFor } from "./timing.ts";

/** Rounds differ by more than a backup costs, so the ratio needs many. Each outlasts an upload. */
const settings = readSettings({ rounds: 9, roundMs: 4_000 });
const callsInFlight = 256;
const keyCount = 10_000;

/** Resolves when the backup has every write that has been made so far. */
async function waitForBackup({ nodes: [leader] }: LoadCluster): Promise<void> {
  const now = Date.now();
  await waitFor(async () => ((await leader.call("status")).lastBackupAt ?? 0) > now);
}

/** Returns the writes per second. */
async function measureWrites({ client }: LoadCluster, durationMs: number): Promise<number> {
  const endAt = performance.now() + durationMs;
  let count = 0;
  const write = async (): Promise<void> => {
    while (performance.now() < endAt) await client.commands.put([count++ % keyCount]);
  };
  const ms = await time(() => Promise.all(Array.from({ length: callsInFlight }, write)));
  return (1_000 * count) / ms;
}

async function compare(backedUp: LoadCluster, plain: LoadCluster): Promise<Row> {
  console.error("backup: write throughput");
  let pauseMs = 0;
  // A cluster goes on compacting after its round, so both get the same pause.
  async function settle(cluster: LoadCluster): Promise<void> {
    if (cluster === backedUp) pauseMs = await time(() => waitForBackup(backedUp));
    else await sleep(pauseMs);
  }
  const [samples = [], plainSamples = []] = await takeTurns(
    { contenders: [backedUp, plain], measure: measureWrites, settle },
    settings,
  );
  return createRow({
    name: "backup/write-throughput",
    unit: "writes/s",
    better: "more",
    samples,
    peer: { name: "without a backup", samples: plainSamples },
    goalRatio: 0.9,
  });
}

/** Measures what a continuous backup to a directory costs, and how long a restore takes. */
export async function benchBackup(): Promise<Row[]> {
  const rows: Row[] = [];
  if (isSelected("throughput"))
    rows.push(
      await withLoadCluster({ hasBackup: true }, (backedUp) =>
        withLoadCluster({}, (plain) => compare(backedUp, plain)),
      ),
    );
  if (isSelected("day")) {
    // It loads the simulator, which must not be in the heap of the clients above.
    const { measureDayOfWrites } = await import("./backup-day.ts");
    rows.push(...(await measureDayOfWrites()));
  }
  return rows;
}
