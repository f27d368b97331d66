import { setTimeout as sleep } from "node:timers/promises";
import { measureBusyApplication } from "../application/busy-application.ts";
import { isSelected } from "../cluster/settings.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import { measureBusyFollowers } from "./busy-followers.ts";
import { measureFailoverBurst } from "./failover-burst.ts";
import { runIsolated } from "./isolated.ts";
import {
  callRepeatedly,
  countFailures,
  type LoadCluster,
  withLoadCluster,
} from "./load-cluster.ts";
import { listOutages } from "./outages.ts";
import { overload } from "./overload.ts";
import { time, waitFor } from "./timing.ts";

/** Times the handover of a leader that blocks for 500 ms in each turn of its event loop. */
async function busyLeader({ nodes: [leader, other], client }: LoadCluster): Promise<Row[]> {
  const writeAndRead = () => Promise.all([client.commands.put([0]), client.queries.has(0)]);
  const stop = callRepeatedly(writeAndRead, 100);
  // A new cluster first records which code its members run.
  await sleep(1_500);
  await leader.call("slowDown", 500);
  const ms = await time(() => waitFor(async () => (await other.call("status")).leaderId > 1));
  await sleep(2_000);
  expectNone(countFailures(await stop()), "calls failed beside a busy leader");
  const name = "busy/leader-handover";
  return [createRow({ name, unit: "ms", better: "less", samples: [ms], goal: 5_000 })];
}

/** Measures a cluster whose nodes are busy or get too many calls, and one behind firewalls. */
export async function benchBusy(): Promise<Row[]> {
  const rows: Row[] = [];
  if (isSelected("application")) rows.push(...(await measureBusyApplication()));
  if (isSelected("leader")) rows.push(...(await withLoadCluster({}, busyLeader)));
  if (isSelected("followers")) rows.push(...(await measureBusyFollowers()));
  if (isSelected("burst")) rows.push(...(await withLoadCluster({}, measureFailoverBurst)));
  if (isSelected("overload"))
    rows.push(...(await withLoadCluster({}, (cluster) => overload(cluster))));
  if (isSelected("firewall")) rows.push(...(await runIsolated("recovery")));
  if (listOutages().length > 0) rows.push(...(await runIsolated("tcp-outage")));
  return rows;
}
