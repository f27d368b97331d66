import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { stopAll } from "../cluster/cluster.ts";
import { createProbedProcess, type ProbedMember } from "../cluster/probed-member.ts";
import { isSelected, readSettings } from "../cluster/settings.ts";
import { runRounds } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { planCluster, readSize, withDirectory } from "../store/cluster.ts";
import type { BulkProbes } from "./bulk-process.ts";
import { compareBuilds } from "./compare-builds.ts";
import { listBuilds } from "./contenders.ts";

/** Each job has a goal for its CPU time, as a share of that of release 0.1.0. */
const goals = { fetch: 0.15, backup: 0.25, restore: 0.1 };
const getRowName = (job: string): string => `files/bulk/${job}`;
const jobs = (Object.keys(goals) as (keyof typeof goals)[]).filter((job) =>
  isSelected(getRowName(job)),
);

/** Measures the jobs that handle all of a cluster's files. They are rare, so nothing warms up. */
export async function benchBulk(): Promise<Row[]> {
  if (jobs.length === 0) return [];
  const builds = listBuilds();
  return withDirectory(async (parent) => {
    const contenders: ProbedMember<BulkProbes>[] = [];
    try {
      for (const { name, checkout } of builds) {
        console.error(`files: filling ${name} with small files`);
        const directory = join(parent, name.replaceAll(" ", "-"));
        mkdirSync(directory);
        const cluster = await createProbedProcess<BulkProbes>(
          "../files/bulk-process.ts",
          { nodes: (await planCluster({ directory })).nodes },
          join(directory, "bulk"),
          checkout,
        );
        contenders.push(cluster);
        cluster.start();
        await cluster.waitUntilServing();
        await cluster.call("fill", readSize("OCTOPII_BENCH_ROWS", 10_000));
      }
      const rows: Row[] = [];
      for (const job of jobs) {
        const measure = (cluster: ProbedMember<BulkProbes>) => cluster.call(job);
        const series = await runRounds({ contenders, measure }, readSettings({ rounds: 3 }));
        const find = (build: string) => series[builds.findIndex(({ name }) => name === build)];
        const figure = { name: getRowName(job), unit: "ms", better: "less" } as const;
        rows.push(createRow({ ...figure, samples: find("this build") ?? [] }));
        rows.push(...compareBuilds(figure, find, goals[job]));
      }
      return rows;
    } finally {
      await stopAll(contenders, "SIGTERM");
    }
  });
}
