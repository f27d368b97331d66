/** Runs one benchmark. Arguments: its name, and optionally a file for the results. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { benchmarks, missedExitCode } from "./benchmarks.ts";
import type { Row } from "./row.ts";
import { describeRun, type Run } from "./run.ts";

const show = (value: number): string =>
  Math.abs(value) >= 100 ? Math.round(value).toLocaleString("en") : value.toFixed(2);

function formatRow(row: Row): string {
  const { name, value, unit, peer, peerValue, ratio, goal, goalRatio, met, samples } = row;
  let line = `${name}: ${show(value)} ${unit}`;
  if (samples.length > 1)
    line += ` [${show(Math.min(...samples))} to ${show(Math.max(...samples))}]`;
  if (peer !== null) line += `, ${peer}: ${peerValue === null ? "missing" : show(peerValue)}`;
  if (ratio !== null) line += ` (${show(ratio)}x)`;
  if (met === null) return line;
  return `${line}, goal ${goalRatio === null ? goal : `${goalRatio}x`}: ${met ? "met" : "MISSED"}`;
}

const [name = "", file] = process.argv.slice(2);
const benchmark = benchmarks[name];
if (benchmark === undefined) throw new RangeError(`There is no benchmark "${name}".`);
const context = await describeRun();
const rows = await benchmark.run();
for (const row of rows) console.log(formatRow(row));
if (file !== undefined && rows.length > 0) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ ...context, rows } satisfies Run, null, 2)}\n`);
}
if (rows.some(({ met, peer, peerValue }) => met === false || (peer !== null && peerValue === null)))
  process.exitCode ??= missedExitCode;
