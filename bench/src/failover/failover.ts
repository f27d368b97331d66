import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { findEtcd } from "../cluster/etcd-cluster.ts";
import { isContending, isSelected, readSettings } from "../cluster/settings.ts";
import { createRow, expectNone, type Figure, median, type Row } from "../row.ts";
import { checkNamespaces, isolate } from "./network.ts";
import type { EventName, Series } from "./series.ts";
import type { Outage } from "./writer.ts";

const goals: Readonly<Record<EventName, Pick<Figure, "goal" | "goalRatio">>> = {
  // Not a ratio, because etcd's own time varies more than tenfold between runs.
  rolling: { goal: 100 },
  sigkill: { goalRatio: 0.5 },
  partitioned: { goalRatio: 1 },
};

/** Measures how long one sequential client cannot write when a member stops or fails. */
export async function benchFailover(): Promise<Row[]> {
  const count = readSettings({ rounds: 7 }).rounds;
  const etcd = isContending("etcd") ? findEtcd() : null;
  const rows: Row[] = [];
  for (const event of (Object.keys(goals) as EventName[]).filter(isSelected)) {
    const obstacle = event === "partitioned" ? checkNamespaces() : null;
    if (obstacle !== null) {
      console.error(
        `failover, ${event}: skipped, because it needs network namespaces: ${obstacle}`,
      );
      continue;
    }
    const running = runSeries({ system: "store", event, count });
    // A planned stop is short, and another cluster's load would dominate it. Other outages are
    // mostly waiting, so the systems run at the same time.
    if (event === "rolling")
      expectNone(countErrors(await running), "calls failed in a rolling restart");
    const [ours, theirs] = await Promise.all([
      running,
      etcd && runSeries({ system: etcd, event, count }),
    ]);
    // The events are not paired, so the ratio is that of the medians.
    const value = theirs && median(theirs.map(({ ms }) => ms));
    const peer = { name: etcd === null ? "etcd" : `etcd ${etcd.version}`, value };
    const figure = { name: `failover/${event}`, unit: "ms", better: "less" } as const;
    const samples = ours.map(({ ms }) => ms);
    rows.push(
      createRow({ ...figure, samples, ...goals[event], ...(isContending("etcd") && { peer }) }),
    );
  }
  if (isSelected("sigkill-typed")) rows.push(await measureTypedKill(count));
  return rows;
}

/** A typed client resends its command to the next leader, so one kill must fail no call. */
async function measureTypedKill(count: number): Promise<Row> {
  const outages = await runSeries({ system: "typed", event: "sigkill", count });
  expectNone(countErrors(outages), "typed calls failed when the leader was killed");
  const samples = outages.map(({ ms }) => ms);
  return createRow({ name: "failover/sigkill-typed", unit: "ms", better: "less", samples });
}

function countErrors(outages: readonly Outage[]): number {
  return outages.reduce((sum, { failed, unknown }) => sum + failed + unknown, 0);
}

async function runSeries(series: Series): Promise<Outage[]> {
  const script = [process.execPath, join(import.meta.dirname, "series.ts")];
  const [program = "", ...args] = [...(series.event === "partitioned" ? isolate : []), ...script];
  const child = spawn(program, [...args, JSON.stringify(series)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const name = `failover, ${series.event}, ${typeof series.system === "string" ? `Octopii (${series.system})` : "etcd"}`;
  const outages: Outage[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => {
    const outage = JSON.parse(line) as Outage;
    outages.push(outage);
    const { ms, failed, unknown, error } = outage;
    const calls = `${failed} failed, ${unknown} unknown${error === "" ? "" : ` (${error})`}`;
    console.error(
      `${name}: event ${outages.length} of ${series.count}, ${Math.round(ms)} ms, ${calls}`,
    );
  });
  await once(child, "close");
  expectNone(series.count - outages.length, `events did not finish (${name})`);
  return outages;
}
