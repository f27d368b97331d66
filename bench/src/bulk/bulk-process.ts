/**
 * Runs the jobs on one build. Arguments: `{ checkout, rowCount }` as JSON, and the port of its
 * probes.
 */
import { serveProbes } from "../cluster/serve-probes.ts";
import { withDirectory } from "../store/cluster.ts";
import type { Times } from "./job.ts";
import { jobs } from "./jobs.ts";

const [json = "", port] = process.argv.slice(2);

export type BulkProbes = Record<"run", (name: string) => Promise<Times>>;

serveProbes(Number(port), {
  run(name) {
    const job = jobs[name];
    if (job === undefined) throw new RangeError(`There is no job "${name}".`);
    return withDirectory((directory) => job.run({ ...JSON.parse(json), directory }));
  },
} satisfies BulkProbes);
