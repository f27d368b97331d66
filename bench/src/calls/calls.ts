import { setTimeout as sleep } from "node:timers/promises";
import { baseline, checkout } from "../cluster/checkouts.ts";
import { readCpuMs, stopAll } from "../cluster/cluster.ts";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { getTitle } from "../libraries/systems.ts";
import { createRow, expectNone, median, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import { type Contender, createHashicorp, createOctopii, type Load } from "./contenders.ts";
import { rowCount } from "./machines.ts";

const settings = readSettings({ rounds: 15, roundMs: 300 });

const loads: Record<string, Load> = {
  "follower/put-one-at-a-time": { machine: "typed", work: "put", from: "follower", inFlight: 1 },
  "client/put-one-at-a-time": { machine: "typed", work: "put", from: "client", inFlight: 1 },
  "follower/put": { machine: "typed", work: "put", from: "follower", inFlight: 64 },
  "client/put": { machine: "typed", work: "put", from: "client", inFlight: 64 },
  "leader/put": { machine: "typed", work: "put", from: "leader", inFlight: 64 },
  "leader/put-1000-at-a-time": { machine: "typed", work: "put", from: "leader", inFlight: 1_000 },
  "client/get": { machine: "typed", work: "get", from: "client", inFlight: 64 },
  "client/page-of-20": { machine: "typed", work: "page", from: "client", inFlight: 64 },
  "client/put-64KiB": { machine: "typed", work: "putLarge", from: "client", inFlight: 64 },
  "leader/hand-written-put": { machine: "hand-written", work: "put", from: "leader", inFlight: 64 },
  "leader/hand-written-put-1000-at-a-time": {
    machine: "hand-written",
    work: "put",
    from: "leader",
    inFlight: 1_000,
  },
  "client/store-page-of-20": { machine: "store", work: "page", from: "client", inFlight: 64 },
};
/** The load that hashicorp/raft has too. */
const peerLoad = "client/put";

/** Measures calls as an application's request handlers make them, through each interface. */
export async function benchCalls(): Promise<Row[]> {
  const rows: Row[] = [];
  for (const machine of ["typed", "hand-written", "store"] as const) {
    const names = Object.keys(loads).filter(
      (name) => loads[name]?.machine === machine && isSelected(`calls/${name}`),
    );
    if (names.length > 0)
      rows.push(...(await withDirectory((parent) => compare(machine, names, parent))));
  }
  return rows;
}

async function compare(
  machine: Load["machine"],
  names: readonly string[],
  parent: string,
): Promise<Row[]> {
  const builds = [await createOctopii("this build", checkout, machine, parent)];
  // Two clusters of one build differ too. The control shows by how much.
  if (baseline !== undefined)
    builds.push(
      await createOctopii("baseline", baseline, machine, parent),
      await createOctopii("control", checkout, machine, parent),
    );
  const needsPeer = baseline === undefined && names.includes(peerLoad);
  const peer = needsPeer ? await createHashicorp(parent) : null;
  const all = peer === null ? builds : [...builds, peer];
  try {
    for (const contender of all) {
      console.error(`calls: starting ${contender.title}`);
      await contender.start();
    }
    const rows: Row[] = [];
    for (const name of names) {
      const contenders = name === peerLoad ? all : builds;
      const [samples = [], ...others] = await measure(contenders, name);
      const figure = { name: `calls/${name}`, unit: "calls/s", better: "more", samples } as const;
      const peers = others.map((rates, at) => ({
        name: (contenders[at + 1] as Contender).title,
        samples: rates,
      }));
      if (needsPeer && peer === null && name === peerLoad)
        peers.push({ name: getTitle({ name: "hashicorp", keys: rowCount }), samples: [] });
      if (peers.length === 0) rows.push(createRow(figure));
      for (const other of peers) rows.push(createRow({ ...figure, peer: other }));
    }
    return rows;
  } finally {
    await stopAll(
      all.flatMap(({ processes }) => processes),
      "SIGTERM",
    );
  }
}

/** Returns the rate of each contender in each round. Their order rotates. */
async function measure(contenders: readonly Contender[], name: string): Promise<number[][]> {
  const run = async ({ processes, title, run }: Contender, durationMs: number) => {
    const beforeMs = readCpuMs(processes);
    const { successes, failures, perSecond } = await run(loads[name] as Load, durationMs);
    expectNone(failures, `calls of ${title} failed in ${name}`);
    // The followers finish a little later.
    await sleep(30);
    return { perSecond, cpuMicroseconds: ((readCpuMs(processes) - beforeMs) * 1_000) / successes };
  };
  const results = await takeTurns({ contenders, measure: run }, settings);
  const costs = results.map((list, at) => {
    const microseconds = Math.round(median(list.map((result) => result.cpuMicroseconds)));
    return `${contenders[at]?.title} ${microseconds} µs`;
  });
  console.error(`calls: ${name}, CPU time of all processes per call: ${costs.join(", ")}`);
  return results.map((list) => list.map(({ perSecond }) => perSecond));
}
