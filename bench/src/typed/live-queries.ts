import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, connect } from "@octopii/core";
import { stopAll } from "../cluster/cluster.ts";
import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { createProbedProcess, type ProbedMember } from "../cluster/probed-member.ts";
import { readSettings } from "../cluster/settings.ts";
import { warmUp } from "../cluster/take-turns.ts";
import { time, waitFor } from "../load/timing.ts";
import { createRow, median, type Row } from "../row.ts";
import type { LiveProbes } from "./live-clients.ts";
import { shopMachine } from "./shop.ts";
import type { ShopProbes } from "./shop-node.ts";

interface Processes {
  readonly node: ProbedMember<ShopProbes>;
  /** Has its own process, so that its work does not delay the writer's event loop. */
  readonly readers: ProbedMember<LiveProbes>;
  readonly writer: Client;
}

interface Round {
  readonly writeMs: number;
  readonly delayMs: number;
}

const queryCounts = [100, 1_000, 10_000];
const writesPerRound = 50;
const writeIntervalMs = 20;
/** Lets the node drop the previous live queries, and finish the first runs of the new ones. */
const settleMs = 1_000;

/** Measures what different live queries from clients cost the single node that serves them all. */
export async function measureLiveQueries(directory: string): Promise<Row[]> {
  const cluster = await startOctopiiCluster<ShopProbes>({
    directory,
    size: 1,
    script: "../typed/shop-node.ts",
  });
  const node = await cluster.findLeader();
  const { connectOptions } = cluster;
  const readers = await createProbedProcess<LiveProbes>(
    "../typed/live-clients.ts",
    connectOptions,
    join(directory, "readers"),
  );
  let writer: Client | undefined;
  try {
    readers.start();
    await node.waitUntilServing();
    await node.call("fill", { command: "addUsers", count: Math.max(...queryCounts) });
    await readers.waitUntilServing();
    writer = await connect(connectOptions);
    const processes = { node, readers, writer };
    return [...(await measureWrites(processes)), ...(await measureIdleCpu(processes))];
  } finally {
    await writer?.close();
    await stopAll([readers, node], "SIGTERM");
  }
}

async function measureWrites(processes: Processes): Promise<Row[]> {
  const settings = readSettings();
  const baseline: number[] = [];
  const series = queryCounts.map((count) => ({ count, results: [] as Round[] }));
  // All counts share the same processes, so one of them warms up the others.
  await warmUp({ contenders: [1_000], measure: (count) => runRound(processes, count) }, settings);
  for (let round = 0; round < settings.rounds; round++) {
    baseline.push((await runRound(processes, 0)).writeMs);
    for (const { count, results } of series) results.push(await runRound(processes, count));
  }
  return series.flatMap(({ count, results }) => [
    createRow({
      name: `typed/live/${count}-queries/median-write`,
      unit: "ms",
      better: "less",
      samples: results.map(({ writeMs }) => writeMs),
      peer: { name: "no live queries", samples: baseline },
      goalRatio: 2,
    }),
    createRow({
      name: `typed/live/${count}-queries/slowest-update`,
      unit: "ms",
      better: "less",
      samples: results.map(({ delayMs }) => delayMs),
      goal: 1_000,
    }),
  ]);
}

/** Each write changes another query's result, because a skipped result would hide its delay. */
async function runRound({ readers, writer }: Processes, count: number): Promise<Round> {
  await readers.call("follow", count);
  await sleep(settleMs);
  const shop = shopMachine.client(writer);
  const writes: { id: number; sentAt: number; ms: number }[] = [];
  for (let at = 0; at < writesPerRound; at++) {
    // A prime step spreads the writes over the queries and the clients.
    const id = (at * 7_919) % Math.max(count, writesPerRound);
    writes.push({ id, sentAt: Date.now(), ms: await time(() => shop.visit(id)) });
    await sleep(writeIntervalMs);
  }
  const followed = writes.filter(({ id }) => id < count);
  const countArrivals = async () => Object.keys(await readers.call("getArrivals")).length;
  await waitFor(async () => (await countArrivals()) === followed.length, 60_000);
  const arrivals = await readers.call("getArrivals");
  return {
    writeMs: median(writes.map(({ ms }) => ms)),
    delayMs: Math.max(0, ...followed.map(({ id, sentAt }) => (arrivals[id] as number) - sentAt)),
  };
}

async function measureIdleCpu({ node, readers }: Processes): Promise<Row[]> {
  // An idle node reruns many queries only every few seconds, so a short round could miss them.
  const { roundMs } = readSettings({ roundMs: 12_000 });
  async function measure(count: number): Promise<number> {
    await readers.call("follow", count);
    await sleep(settleMs);
    return node.call("measureCpuPercent", roundMs);
  }
  const baseline = await measure(0);
  const rows: Row[] = [];
  for (const count of queryCounts) {
    const name = `typed/live/${count}-queries/added-idle-cpu`;
    const samples = [(await measure(count)) - baseline];
    rows.push(createRow({ name, unit: "% of a core", better: "less", samples, goal: 10 }));
  }
  return rows;
}
