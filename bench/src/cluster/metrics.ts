import { setTimeout as sleep } from "node:timers/promises";
import { createRow, type Row } from "../row.js";
import { findFreePort } from "./cluster.js";
import { type Contender, type ContenderName, withContenders } from "./contenders.js";
import type { Round, RoundResult } from "./load.js";
import { readSettings, type Settings } from "./settings.js";
import { createSmallPuts, warmUpRounds } from "./workload.js";

/** Fifteen times as often as a usual Prometheus, so that every round contains a scrape. */
const scrapeIntervalMs = 1_000;

/** Compares a cluster that records metrics and is scraped with one that has metrics off. */
export async function benchClusterMetrics(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const rows: Row[] = [];
  if (!settings.isRowSelected("metrics-on/put-256B-1000-in-flight")) return rows;
  for (const name of settings.select(["tcp", "quic"])) {
    const httpPorts = [await findFreePort(), await findFreePort(), await findFreePort()];
    const row = await withContenders([name], { etcd: null }, (off) =>
      withContenders([name], { etcd: null, httpPorts }, (on) => {
        const pair = { off: off.get(name) as Contender, on: on.get(name) as Contender };
        return compare(name, pair, httpPorts, settings);
      }),
    );
    rows.push(row);
  }
  return rows;
}

async function compare(
  transport: ContenderName,
  { off, on }: { readonly off: Contender; readonly on: Contender },
  httpPorts: readonly number[],
  { rounds, roundMs, progress }: Settings,
): Promise<Row> {
  const name = `cluster/${transport}/metrics-on/put-256B-1000-in-flight`;
  progress(name);
  const samples: number[] = [];
  const baseline: number[] = [];
  // The goal is close to the noise, so this row takes more rounds than the others.
  for (let index = 0; index <= 3 * rounds; index++) {
    const durationMs = index === 0 ? warmUpRounds * roundMs : roundMs;
    const round = { ...createSmallPuts(1_000), durationMs };
    baseline.push((await off.run(round)).perSecond);
    samples.push((await runScraped(on, round, httpPorts)).perSecond);
  }
  const peer = { name: "metrics off, in this run", samples: baseline.slice(1) };
  const figure = { name, unit: "calls/s", samples: samples.slice(1) };
  return createRow({ ...figure, better: "more", peer, goalRatio: 0.95 });
}

/** Scrapes only during the round, so that the other cluster's rounds do not pay for it. */
async function runScraped(
  contender: Contender,
  round: Round,
  ports: readonly number[],
): Promise<RoundResult> {
  const scrapes = Array.from({ length: Math.ceil(round.durationMs / scrapeIntervalMs) }, (_, i) =>
    sleep(i * scrapeIntervalMs).then(() => Promise.all(ports.map(scrape))),
  );
  const [result] = await Promise.all([contender.run(round), ...scrapes]);
  return result;
}

async function scrape(port: number): Promise<void> {
  const url = `http://127.0.0.1:${port}/metrics`;
  const text = await (await fetch(url)).text();
  if (!text.includes("octopii_store_commands_total{"))
    throw new Error(`${url} returned no metrics: ${text.slice(0, 200)}`);
}
