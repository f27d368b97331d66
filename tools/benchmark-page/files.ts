import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Run } from "../../bench/src/run.js";

/** Runs by the name of their file in `bench/results`. */
export type Runs = ReadonlyMap<string, Run>;

export function readRuns(root: string): Runs {
  const directory = join(root, "bench/results");
  const names = readdirSync(directory).filter((name) => name.endsWith(".json"));
  return new Map(
    names.sort().map((name) => [name, JSON.parse(readFileSync(join(directory, name), "utf8"))]),
  );
}
