import { writeFileSync } from "node:fs";

/** The number of passed and failed cases of a command. */
export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/** Formats the last line of a command's output. */
export function formatTally(tally: Tally): string {
  return `${tally.passed} passed, ${tally.failed} failed`;
}

/** Prints the tally to stdout, writes it to `jsonFile` if given, and sets the exit code. */
export function reportTally(tally: Tally, jsonFile: string | undefined, details: object): void {
  if (jsonFile !== undefined)
    writeFileSync(jsonFile, `${JSON.stringify({ ...tally, ...details }, null, 2)}\n`);
  process.stdout.write(`${formatTally(tally)}\n`);
  process.exitCode = tally.failed === 0 && tally.passed > 0 ? 0 : 1;
}

/** Formats a duration as seconds with one decimal. */
export function formatSeconds(elapsedMs: number): string {
  return `${(elapsedMs / 1000).toFixed(1)} s`;
}
