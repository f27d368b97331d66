import { setTimeout as sleep } from "node:timers/promises";
import type { Store } from "@octopii/store";
import { createRow, expectNone, type Row } from "../row.ts";
import { readSize } from "../store/cluster.ts";
import {
  type ExcessLoad,
  factors,
  measureCapacity,
  measureRecovery,
  sendExcess,
} from "./excess-load.ts";
import { callRepeatedly, countFailures, type LoadCluster } from "./load-cluster.ts";
import { loadStore } from "./load-store.ts";

const durationMs = readSize("OCTOPII_BENCH_ROUND_MS", 10_000);
const defaultTimeoutMs = 10_000;

/** Runs the loads of one sender, and measures what they do to it and to the `other` client. */
async function measure(
  { nodes, client }: LoadCluster,
  other: Store<typeof loadStore>,
  sender: "client" | "node",
  load: ExcessLoad,
) {
  const [leader] = nodes;
  await leader.call("lead");
  const { term } = await leader.call("status");
  const stopCalls = callRepeatedly(() => other.commands.put([0]), 20);
  const stopJobs = callRepeatedly(async () => {
    const attempt = await other.jobs.wait(await other.jobs.enqueue("charge", 50));
    if (attempt !== 1) throw new Error("The job was repeated.");
  }, 200);
  const sending = sender === "node" ? leader.call("sendExcess", load) : sendExcess(client, load);
  await sleep(factors.length * durationMs);
  const [calls, jobs, { alarms }, otherRecoveryMs, sent] = await Promise.all([
    stopCalls(),
    stopJobs(),
    leader.call("status"),
    measureRecovery(other),
    sending,
  ]);
  // A percentile of all calls could hide the slow calls of one load.
  const p99s = factors.map((_, at) => {
    const count = Math.floor(calls.length / factors.length);
    const times = calls.slice(at * count, (at + 1) * count).map(({ ms }) => ms);
    return times.sort((a, b) => a - b)[Math.floor(0.99 * count)] ?? Number.NaN;
  });
  return {
    ...sent,
    otherFailed: countFailures(calls),
    otherP99Ms: Math.max(...p99s),
    otherRecoveryMs,
    harmedJobs: countFailures(jobs),
    elections: (await leader.call("status")).term - term,
    // The alarm's message must also name the slow command for the operator.
    missingAlarms: Number(
      !alarms.some(({ type, message }) => type === "overloaded" && message.includes("compute")),
    ),
  };
}

type Run = Awaited<ReturnType<typeof measure>>;
type Count = Exclude<keyof Run, "shares">;

/** Sends more commands than the leader can run, beside jobs and another client's cheap calls. */
export async function overload(cluster: LoadCluster): Promise<Row[]> {
  const { nodes, client } = cluster;
  // A new cluster first records which code its members run.
  await sleep(1_500);
  const capacity = await measureCapacity(client);
  client.jobs.startWorker(loadStore, { concurrency: 10 });
  await nodes[0].call("work");
  const other = cluster.connectClient();
  const runs: Run[] = [];
  try {
    for (const sender of ["client", "node"] as const)
      for (const loop of ["open", "closed"] as const) {
        const run = await measure(cluster, other, sender, { loop, capacity, durationMs });
        console.error(`busy: ${loop} loop from a ${sender}: ${JSON.stringify(run)}`);
        runs.push(run);
      }
  } finally {
    await other.close();
  }
  const sum = (name: Count) => runs.reduce((total, run) => total + run[name], 0);
  expectNone(sum("otherFailed"), "calls of the other client failed");
  expectNone(sum("unknown"), "calls had an unknown outcome");
  expectNone(sum("elections"), "elections took place");
  expectNone(sum("harmedJobs"), "jobs were repeated or died");
  expectNone(sum("missingAlarms"), "overloads raised no alarm");
  const createWorstRow = (name: string, figure: Count, goal: number): Row => {
    const samples = [Math.max(...runs.map((run) => run[figure]))];
    return createRow({ name: `busy/overload-${name}`, unit: "ms", better: "less", samples, goal });
  };
  return [
    createRow({
      name: "busy/overload-completed",
      unit: "of the capacity",
      better: "more",
      samples: [Math.min(...runs.flatMap(({ shares }) => shares))],
      goal: 0.8,
    }),
    createWorstRow("other-p99", "otherP99Ms", 500),
    createWorstRow("other-recovery", "otherRecoveryMs", 2_000),
    createWorstRow("sender-recovery", "recoveryMs", defaultTimeoutMs),
    createWorstRow("slowest-refusal", "slowestRefusalMs", 1_000),
  ];
}
