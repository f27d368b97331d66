import { join } from "node:path";
import { stopAll } from "../cluster/cluster.ts";
import { createProbedProcess, type ProbedMember } from "../cluster/probed-member.ts";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { runRounds } from "../cluster/take-turns.ts";
import { compareBuilds } from "../files/compare-builds.ts";
import { listBuilds } from "../files/contenders.ts";
import { createRow, type Row } from "../row.ts";
import { readSize, withDirectory } from "../store/cluster.ts";
import type { BulkProbes } from "./bulk-process.ts";
import { callRows } from "./job.ts";
import { jobs } from "./jobs.ts";

/** Measures the CPU time of work on many rows at once. Such work is rare, so nothing warms up. */
export async function benchBulk(): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [name, job] of Object.entries(jobs))
    if (isSelected(`bulk/${name}`))
      rows.push(...(await withDirectory((directory) => compare(name, job, directory))));
  return rows;
}

/** Gives each build a new process, so that a job does not collect the garbage of another. */
async function compare(
  name: string,
  { peer, goalRatio }: (typeof jobs)[string],
  directory: string,
): Promise<Row[]> {
  const figure = { name: `bulk/${name}`, unit: "ms", better: "less" } as const;
  console.error(figure.name);
  const rowCount = callRows * Math.ceil(readSize("OCTOPII_BENCH_ROWS", 100_000) / callRows);
  const builds = listBuilds();
  const contenders: ProbedMember<BulkProbes>[] = [];
  try {
    for (const { name: build, checkout } of builds) {
      const home = join(directory, `${name}-${build.replaceAll(" ", "-")}`);
      const options = { checkout, rowCount };
      const member = await createProbedProcess<BulkProbes>(
        "../bulk/bulk-process.ts",
        options,
        home,
      );
      contenders.push(member);
      member.start();
      await member.waitUntilServing();
    }
    const measure = (member: ProbedMember<BulkProbes>) => member.call("run", name);
    const series = await runRounds({ contenders, measure }, readSettings({ rounds: 3 }));
    const find = (build: string) =>
      series[builds.findIndex((one) => one.name === build)]?.map(([ours]) => ours);
    const theirs = { name: peer, samples: series[0]?.map(([, peerMs]) => peerMs) ?? [] };
    return [
      createRow({ ...figure, samples: find("this build") ?? [], peer: theirs, goalRatio }),
      ...compareBuilds(figure, find),
    ];
  } finally {
    await stopAll(contenders, "SIGTERM");
  }
}
