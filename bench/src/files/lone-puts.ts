import { waitUntilIdle } from "../cluster/probed-member.ts";
import { isSelected, type Settings } from "../cluster/settings.ts";
import { runRounds, warmUp } from "../cluster/take-turns.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import { compareBuilds } from "./compare-builds.ts";
import type { Contender } from "./contenders.ts";

/** Writes `kib` KiB again and again on the leader of a cluster, one call at a time. */
interface Turn {
  readonly build: Contender;
  readonly call: "put" | "command";
  readonly kib: number;
}

const loneName = "files/leader/lone-put-64KiB";
const sweepName = "files/leader/put-sweep";
const sweepKibs = Array.from({ length: 13 }, (_, power) => 2 ** power);
/** Larger files do not travel in the log. */
const maxLoggedKib = 128;
/** The sweep has many sizes, so each of its turns takes only this share of a round. */
const sweepShare = 0.2;
const figure = { unit: "ms", better: "less" } as const;

export const hasLonePuts: boolean = [loneName, sweepName].some(isSelected);

/** Measures the time of a put that runs alone. */
export async function benchLonePuts(
  builds: readonly Contender[],
  settings: Settings,
): Promise<Row[]> {
  const rows = isSelected(loneName) ? await compareWithCommand(builds, settings) : [];
  return isSelected(sweepName) ? [...rows, ...(await sweep(builds, settings))] : rows;
}

async function compareWithCommand(builds: readonly Contender[], settings: Settings) {
  console.error(loneName);
  const kib = 64;
  const turns = builds.map((build): Turn => ({ build, call: "put", kib }));
  const command = { build: builds[0] as Contender, call: "command", kib } as const;
  const find = await measureAll([...turns, command], settings, settings.warmUpMs / 2);
  const peer = { name: "those bytes in a command", samples: find("this build", kib, "command") };
  const samples = find("this build", kib);
  return [
    createRow({ ...figure, name: loneName, samples, peer, goalRatio: 1.5 }),
    ...compareWithOthers(loneName, kib, find),
  ];
}

async function sweep(builds: readonly Contender[], settings: Settings): Promise<Row[]> {
  console.error(sweepName);
  const turns = builds.flatMap((build) =>
    sweepKibs.map((kib): Turn => ({ build, call: "put", kib })),
  );
  const short = { ...settings, roundMs: settings.roundMs * sweepShare };
  const find = await measureAll(turns, short, settings.warmUpMs / 2 / sweepKibs.length);
  return sweepKibs.flatMap((kib) => {
    const name = `${sweepName}-${kib}KiB`;
    const half = { name: "half the size", samples: find("this build", kib / 2) };
    const goal = kib > 1 && { peer: half, goalRatio: kib === 2 * maxLoggedKib ? 3 : 2 };
    const row = createRow({ ...figure, name, samples: find("this build", kib), ...goal });
    return [row, ...compareWithOthers(name, kib, find)];
  });
}

type FindSamples = (build: string, kib: number, call?: Turn["call"]) => number[];

function compareWithOthers(name: string, kib: number, find: FindSamples): Row[] {
  return compareBuilds({ ...figure, name }, (build) => {
    const samples = find(build, kib);
    return samples.length > 0 ? samples : undefined;
  });
}

async function measureAll(
  contenders: readonly Turn[],
  settings: Settings,
  warmUpMs: number,
): Promise<FindSamples> {
  // A put returns before the third copy is complete, which must not slow the next turn down.
  const settle = ({ build }: Turn) => waitUntilIdle(build.processes, 40);
  const turns = { contenders, measure, settle };
  await warmUp(turns, { ...settings, warmUpMs });
  const series = await runRounds(turns, settings);
  return (build, kib, call = "put") =>
    series[
      contenders.findIndex(
        (one) => one.build.name === build && one.kib === kib && one.call === call,
      )
    ] ?? [];
}

/** Returns the median time of the turn's calls. */
async function measure({ build, call, kib }: Turn, durationMs: number): Promise<number> {
  const leader = await build.findCaller("leader");
  const load = { call, bytes: kib * 1_024, durationMs };
  const { p50Ms, failures } = await leader.call("writeAlone", load);
  expectNone(failures, `lone writes of ${kib} KiB failed in ${build.name}`);
  return p50Ms;
}
