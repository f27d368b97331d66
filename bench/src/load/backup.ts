import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { replayBackup } from "@octopii/backup";
import { restoreBackup } from "@octopii/core";
import { createStoreMachine } from "@octopii/store/admin";
import { createRow, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import { isSelected, type LoadCluster, type Progress, withLoadCluster } from "./load-cluster.js";
import { loadStore } from "./load-store.js";
import { time, waitFor } from "./timing.js";

/** Rounds differ by far more than the cost of a backup, so the ratio needs many. */
const rounds = readSize("OCTOPII_BENCH_ROUNDS", 11);
const rowCount = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
const callsInFlight = 256;
/** Long enough for several uploads. */
const roundMs = 4_000;
const keyCount = 10_000;

/** Resolves when the backup has every write that has been made so far. */
async function waitForBackup({ nodes: [leader] }: LoadCluster): Promise<void> {
  const now = Date.now();
  await waitFor(async () => ((await leader.call("status")).lastBackupAt ?? 0) > now);
}

/** Returns the writes per second. */
async function measureWrites({ client }: LoadCluster): Promise<number> {
  const endAt = performance.now() + roundMs;
  let count = 0;
  const write = async (): Promise<void> => {
    while (performance.now() < endAt) await client.commands.put([count++ % keyCount]);
  };
  const ms = await time(() => Promise.all(Array.from({ length: callsInFlight }, write)));
  return (1_000 * count) / ms;
}

async function compare(
  backedUp: LoadCluster,
  plain: LoadCluster,
  progress: Progress,
): Promise<Row> {
  const samples = { backedUp: [] as number[], plain: [] as number[] };
  // The first round warms both clusters up.
  for (let round = 0; round <= rounds; round++) {
    progress(`backup: round ${round} of ${rounds}`);
    samples.backedUp.push(await measureWrites(backedUp));
    const pauseMs = await time(() => waitForBackup(backedUp));
    samples.plain.push(await measureWrites(plain));
    // A cluster goes on compacting after its round, so both get the same pause.
    await sleep(pauseMs);
  }
  return createRow({
    name: "backup/write-throughput",
    unit: "writes/s",
    better: "more",
    samples: samples.backedUp.slice(1),
    peer: { name: "without a backup", samples: samples.plain.slice(1) },
    goalRatio: 0.9,
  });
}

async function measureRestore(cluster: LoadCluster, progress: Progress): Promise<Row> {
  const { directory, nodes } = cluster;
  progress(`backup: loading ${rowCount} rows`);
  await nodes[0].call("fill", rowCount);
  await waitForBackup(cluster);
  await nodes[0].kill();
  const [source, file] = [{ destination: join(directory, "backup") }, join(directory, "replayed")];
  const members = [{ id: 1, address: "127.0.0.1:7001" }];
  const options = { id: 1, cluster: "bench", members, directory: join(directory, "restored") };
  const ms = await time(async () => {
    await replayBackup(source, file, {
      createStateMachine: () => createStoreMachine(loadStore.name),
    });
    await restoreBackup(file, options);
  });
  return createRow({ name: "backup/restore", unit: "s", better: "less", samples: [ms / 1_000] });
}

/** Measures what a continuous backup to a directory costs, and how long a restore takes. */
export async function benchBackup(progress: Progress): Promise<Row[]> {
  const rows: Row[] = [];
  const settings = { size: 3, transport: "tcp", hasBackup: true } as const;
  if (isSelected("throughput"))
    rows.push(
      await withLoadCluster(settings, (backedUp) =>
        withLoadCluster({ ...settings, hasBackup: false }, (plain) =>
          compare(backedUp, plain, progress),
        ),
      ),
    );
  if (isSelected("restore"))
    rows.push(
      await withLoadCluster({ ...settings, size: 1 }, (one) => measureRestore(one, progress)),
    );
  if (isSelected("day")) {
    // It loads the simulator, which must not be in the heap of the other benchmarks.
    const { measureDayOfWrites } = await import("./backup-day.js");
    rows.push(...(await measureDayOfWrites(progress)));
  }
  return rows;
}
