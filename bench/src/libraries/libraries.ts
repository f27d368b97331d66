import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { stopAll } from "../cluster/cluster.ts";
import { findLeader, waitUntilIdle } from "../cluster/probed-member.ts";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { readSize, withDirectory } from "../store/cluster.ts";
import { createMembers, getTitle, type MapMember, type System } from "./systems.ts";

interface Comparison {
  readonly ours: System;
  readonly peer: System;
  /** Applies to the rates, and not to the single write. */
  readonly goalRatio?: number;
}

interface Contender {
  readonly system: System;
  readonly members: readonly MapMember[];
  /** Includes the calls that warm up. */
  failures: number;
}

const settings = readSettings({ roundMs: 1_500 });
const mostKeys = readSize("OCTOPII_BENCH_ROWS", 1_000_000);
const keys = Math.ceil(mostKeys / 10);
const small: System = { name: "typed", keys: 100 };
const hashicorp: System = { name: "hashicorp", keys };

/** The clusters of a group run together and take turns, so that their figures are comparable. */
const groups: readonly (readonly Comparison[])[] = [
  [
    { ours: small, peer: hashicorp },
    { ours: { name: "typed", keys }, peer: hashicorp, goalRatio: 1 },
    { ours: { name: "typed", keys: mostKeys }, peer: small, goalRatio: 0.7 },
  ],
  [{ ours: { name: "hand-written", keys }, peer: { name: "dragonboat", keys }, goalRatio: 0.75 }],
];

const getPrefix = ({ name, keys }: System): string => `libraries/${name}/${keys}-items`;

/** Compares a leader that writes to its own replicated map with Raft libraries in Go. */
export async function benchLibraries(): Promise<Row[]> {
  const rows: Row[] = [];
  for (const group of groups) {
    const selected = group.filter(({ ours }) => isSelected(getPrefix(ours)));
    rows.push(...(await withDirectory((directory) => compare(selected, directory))));
  }
  return rows;
}

async function compare(comparisons: readonly Comparison[], parent: string): Promise<Row[]> {
  const contenders: Contender[] = [];
  try {
    for (const system of new Set(comparisons.flatMap(({ ours, peer }) => [ours, peer]))) {
      const directory = join(parent, `${contenders.length + 1}-${system.name}-${system.keys}`);
      mkdirSync(directory);
      const members = await createMembers(system, directory);
      if (members === null) continue;
      contenders.push({ system, members, failures: 0 });
      console.error(`libraries: filling ${getTitle(system)}`);
      for (const member of members) member.start();
      await (await findLeader(members)).call("fill", system);
      await waitUntilIdle(members);
    }
    const rows: Row[] = [];
    for (const inFlight of [1_000, 64, 1]) {
      const samples = await measure(contenders, inFlight);
      rows.push(...comparisons.map((one) => createSpeedRow(one, inFlight, samples)));
    }
    for (const { system, failures } of contenders) {
      const name = `${getPrefix(system)}/failed-calls`;
      rows.push(createRow({ name, unit: "calls", better: "less", samples: [failures], goal: 0 }));
    }
    return rows;
  } finally {
    await stopAll(
      contenders.flatMap(({ members }) => members),
      "SIGTERM",
    );
  }
}

/** Returns each round's latency with one call in flight, or else its rate. */
async function measure(
  contenders: readonly Contender[],
  inFlight: number,
): Promise<Map<System, number[]>> {
  const run = async (contender: Contender, durationMs: number): Promise<number> => {
    const leader = await findLeader(contender.members);
    const result = await leader.call("run", { keys: contender.system.keys, inFlight, durationMs });
    contender.failures += result.failures;
    return inFlight === 1 ? result.p50Ms : result.perSecond;
  };
  console.error(`libraries: ${inFlight} in flight`);
  const samples = await takeTurns(
    { contenders, measure: run, settle: ({ members }) => waitUntilIdle(members) },
    settings,
  );
  return new Map(contenders.map(({ system }, at) => [system, samples[at] ?? []]));
}

function createSpeedRow(
  { ours, peer, goalRatio }: Comparison,
  inFlight: number,
  samples: ReadonlyMap<System, number[]>,
): Row {
  const isLatency = inFlight === 1;
  return createRow({
    name: `${getPrefix(ours)}/${isLatency ? "one-at-a-time" : `${inFlight}-in-flight`}`,
    ...(isLatency ? { unit: "ms", better: "less" } : { unit: "calls/s", better: "more" }),
    samples: samples.get(ours) ?? [],
    peer: { name: getTitle(peer), samples: samples.get(peer) ?? [] },
    goalRatio: isLatency ? undefined : goalRatio,
  });
}
